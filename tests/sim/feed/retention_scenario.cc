#include "tests/sim/feed/retention_scenario.h"

#include <algorithm>
#include <array>
#include <set>

#include "base/model/expiry.h"
#include "feed/services/backup/backup_passes.h"
#include "feed/services/backup/restore_run.h"
#include "server/node/protocol/request_checks.h"
#include "tests/sim/feed/copy_world.h"
#include "tests/sim/feed/sim_columns.h"
#include "tests/sim/support/memory_destination.h"
#include "tests/sim/support/quiet_log.h"

namespace carillon {
namespace {

// The other seeds have ttls of seconds, and no pauses.
bool HasDays(std::uint64_t seed) {
  return seed % 7 % 2 == 0;
}

std::uint64_t FirstTtlOf(std::uint64_t seed) {
  return HasDays(seed) ? 12 * kDaySeconds : kSimFirstTtlSeconds;
}

ClusterMutations MutationsOfSource(const std::string& name) {
  ClusterMutations mutations;
  mutations.ignores_longer_ttl = name == "ignores_longer_ttl";
  mutations.whole_is_shown = name == "whole_is_shown";
  mutations.stored_is_shown = name == "stored_is_shown";
  mutations.columns_ignore_removals = name == "columns_ignore_removals";
  return mutations;
}

class RetentionWorld final : public CopyWorld {
 public:
  RetentionWorld(std::uint64_t seed, const SimOptions& options)
      : CopyWorld(seed, options, FirstTtlOf(seed), MutationsOfSource(options.mutation)) {
    source_.store.Mutate({.takes_expiry_for_loss = mutation_ == "takes_expiry_for_loss"});
    target_.store.Mutate({.trusts_lists = mutation_ == "trusts_lists"});
    AllowCrashes(false);
  }

 private:
  using Expected = FeedLedger::Expected;
  static constexpr std::uint64_t kShortStorm = 30 * kSecond;
  static constexpr char kRestored[] = "restored";

  Status RunScript() override {
    exporters_ = &source_.world.feed()->StartExport();
    columns_.Start();
    RETURN_IF_ERROR(CheckCopyIsDurable());
    AllowCrashes(true);
    RETURN_IF_ERROR(RunStorm([this] { StartServices(); }, kShortStorm));
    RETURN_IF_ERROR(Eventually("the storm", [this] {
      return busy_ == 0 ? OkStatus() : Unavailable("a pass or a change of the ttl does not end");
    }));
    Pause(kSecond);  // the ledger counts whole seconds
    Expected kept;
    ledger_.Expect(environment_.NowSeconds(), &kept);
    ASSIGN_OR_RETURN(const EventIds stored, AwaitEvents(&source_));
    RETURN_IF_ERROR(Annotate(CheckEvents(stored, kept), "I39: the source"));
    RETURN_IF_ERROR(Eventually(
        "I39: the export", [&] { return CheckEvents(exporters_->EventsOfFiles(), kept); }, 150));
    RETURN_IF_ERROR(
        Annotate(CheckEvents(exporters_->EventsOfFiles(), seen_in_export_), "I41: the export"));
    RETURN_IF_ERROR(CheckTarget());
    RETURN_IF_ERROR(CheckBackup());
    RETURN_IF_ERROR(Eventually("I42: after the storm", [this] { return CheckColumnFiles(); }));
    return HasDays(shared_->seed) ? CheckDeletionFromChangingHour() : OkStatus();
  }

  // A write may crash its node even before the faults start. The first pass runs without that.
  void AllowCrashes(bool allows) { shared_->storm = target_.world.shared()->storm = allows; }

  Status CheckEvents(const EventIds& found, const Expected& expected) const {
    const std::string wrong = ledger_.Check(found, expected);
    return wrong.empty() ? OkStatus() : Aborted("{}", wrong);
  }

  // RunScript waits for `work`.
  void SpawnBusy(std::function<void()> work) {
    ++busy_;
    Spawn([this, work = std::move(work)] {
      work();
      --busy_;
    });
  }

  bool has_service() const { return shared_->seed % 5 < 2; }

  void StartServices() {
    SpawnBusy([this] {
      const Status status = HasDays(shared_->seed) ? ChangeTtlsOverDays() : ChangeTtls();
      if (!status.ok()) shared_->Complain(std::string(Message(status)));
    });
    SpawnBusy([this] { WatchCopies(); });
    // A pass that fails is repeated by the next one.
    SpawnBusy([this] {
      while (Pause(Below(6 * kSecond)) && is_storm()) (void)SaveOnce();
    });
    if (has_service()) return StartReplication();
    SpawnBusy([this] {
      while (Pause(Below(4 * kSecond)) && is_storm()) (void)CopyOnce();
    });
  }

  // The last ttl keeps what is left until the checks are over.
  Status ChangeTtls() {
    const std::uint64_t last_at = events_.now() + kShortStorm - 10 * kSecond;
    for (bool raises = shared_->random.OneIn(2);
         Pause(Below(8 * kSecond)) && events_.now() < last_at; raises = !raises) {
      RETURN_IF_ERROR(SetTtl(raises ? kSimFirstTtlSeconds + 1 + Below(10) : 5 + Below(6)));
    }
    return SetTtl(kDaySeconds);
  }

  // No pause begins before all nodes know the ttl: a node must learn of a raise within its grace.
  // The longest pause outlasts the nine days for which followers keep their records in any case.
  Status ChangeTtlsOverDays() {
    constexpr std::array<std::uint64_t, 4> kShorterDays = {1, 2, 4, 12};
    constexpr std::array<std::uint64_t, 3> kLongerDays = {5, 13, 40};
    constexpr std::array<std::uint64_t, 4> kPauseHours = {2, 26, 3 * 24, 10 * 24};
    const auto any_of = [this](const auto& all) { return all.at(Below(all.size())); };
    const std::uint64_t last_at = events_.now() + kShortStorm - 5 * kSecond;
    for (bool raises = shared_->random.OneIn(2);
         Pause(Below(3 * kSecond)) && events_.now() < last_at;) {
      if (shared_->random.OneIn(2)) {
        RETURN_IF_ERROR(
            SetTtl((raises ? any_of(kLongerDays) : any_of(kShorterDays)) * kDaySeconds));
        raises = !raises;
      } else if (shared_->random.OneIn(3)) {
        // The events of the last seconds expire one by one after this.
        Suspend(std::min(ledger_.ttls().newest(), 13 * kDaySeconds) - Below(6));
      } else {
        Suspend(any_of(kPauseHours) * kHourSeconds);
      }
    }
    return SetTtl(400 * kDaySeconds);
  }

  void Suspend(std::uint64_t seconds) {
    shared_->Tell("all machines pause for {} s", seconds);
    events_.Suspend(seconds * kSecond);
  }

  // The passes of CopyOnce and SaveOnce note what their copies have.
  void WatchCopies() {
    const auto note = [](const EventIds& found, Expected* seen) {
      seen->written.insert(found.begin(), found.end());
    };
    while (Pause(kSecond) && is_storm()) {
      note(exporters_->EventsOfFiles(), &seen_in_export_);
      if (!has_service() || !shared_->random.OneIn(4)) continue;
      note(ReadEvents(&target_).value_or(EventIds()), &seen_in_target_);
    }
  }

  Status SetTtl(std::uint64_t ttl) {
    if (shared_->random.OneIn(3)) source_.world.ChangeRing();
    shared_->Tell("the ttl becomes {} s", ttl);
    ledger_.ttls().NoteRequested(ttl, environment_.NowSeconds());
    const auto is_behind = [&](const std::unique_ptr<ClusterNode>& node) {
      return node->has_cluster() && shared_->ring.newest()->FindMember(node->id()) != nullptr &&
             node->machine()->saved.state->FindBucket(kSimBucketOfFeed)->ttl_seconds != ttl;
    };
    RETURN_IF_ERROR(Eventually("a change of the ttl", [&] {
      return Connect(&source_).SetBucket(kSimBucketOfFeed, {.ttl_seconds = ttl}).status();
    }));
    while (std::ranges::any_of(*source_.world.nodes(), is_behind) && Pause(kSecond / 10)) {
    }
    shared_->Tell("every node knows the ttl");
    ledger_.ttls().NoteKnownToAll(environment_.NowSeconds());
    return OkStatus();
  }

  // In the storm the link is slow, so that chunks expire between a list and a read.
  SimClient ConnectFromAfar() {
    const auto reach = [this] {
      return Pause(is_storm() ? Below(200 * kMillisecond) : 0) ? OkStatus() : Unavailable("killed");
    };
    return {&source_, reach, mutation_};
  }

  // Faults and deletions may keep a pass from copying a chunk.
  void CheckReason(std::string_view who, const Status& why) {
    if (SaysExpired(why) || why.code() == StatusCode::kDataLoss ||
        why.code() == StatusCode::kOutOfRange) {
      shared_->Complain(fmt::format("I38: {} reports {}", who, ToString(why)));
    }
  }

  // As carillon replicate --once.
  Status CopyOnce() {
    const std::uint64_t began = environment_.NowSeconds();
    SimClient source = ConnectFromAfar();
    SimClient target = Connect(&target_);
    ReplicationLink link(&environment_, {.bucket = kSimBucketOfFeed, .dc = "1"}, &source,
                         source.catalog(), &target, target.catalog());
    const ReplicationService service(
        {.print = [this](std::string_view line) { shared_->Tell("replication: {}", line); },
         .wait_until = [this](Instant) { return is_over(); }});
    const auto pass = service.CopyOnce(&link);
    CheckReason("a replication", pass.ok() ? pass->totals.last_left_out : pass.status());
    RETURN_IF_ERROR(pass.status());
    if (!pass->is_complete) return Unavailable("the pass is incomplete");
    ledger_.Expect(began, &in_target_);
    ++checks_;
    return OkStatus();
  }

  Status SaveOnce() {
    const std::uint64_t began = environment_.NowSeconds();
    SimClient client = ConnectFromAfar();
    backup::BackupPasses passes(&client, client.catalog(), client.StateReader(), &repository_,
                                {.only_bucket = kSimBucketOfFeed, .saves_accounts = false});
    RETURN_IF_ERROR(passes.Begin().status());
    const backup::BackupPassResult pass = passes.RunPass();
    CheckReason("a backup", pass.failure);
    CheckReason("a backup", pass.last_left_out);
    RETURN_IF_ERROR(pass.failure);
    RETURN_IF_ERROR(pass.last_left_out);
    ledger_.Expect(began, &in_backup_);
    ++checks_;
    return OkStatus();
  }

  Status CheckTarget() {
    if (has_service()) ledger_.Expect(environment_.NowSeconds(), &in_target_);
    return Eventually("I39: the target", [this]() -> Status {
      RETURN_IF_ERROR(has_service() ? refusal_ : CopyOnce());
      ASSIGN_OR_RETURN(const EventIds copied, ReadEvents(&target_));
      RETURN_IF_ERROR(Annotate(CheckEvents(copied, seen_in_target_), "I41"));
      return CheckEvents(copied, in_target_);
    });
  }

  Status CheckBackup() {
    RETURN_IF_ERROR(Eventually("a backup", [this] { return SaveOnce(); }));
    RETURN_IF_ERROR(Eventually("a restore", [this]() -> Status {
      SimClient client = Connect(&target_);
      backup::RestoreRun run(&client, client.catalog(), &repository_,
                             {.bucket = kSimBucketOfFeed, .into = kRestored, .ttl_seconds = 0},
                             [](std::uint64_t) { return OkStatus(); });
      RETURN_IF_ERROR(run.Prepare());
      RETURN_IF_ERROR(run.RestoreBuckets());
      return run.buckets().front().events->result().last_left_out;
    }));
    ASSIGN_OR_RETURN(const EventIds restored, AwaitEvents(&target_, kRestored));
    return Annotate(CheckEvents(restored, in_backup_), "I39: the backup");
  }

  Status CheckColumnFiles() {
    std::set<ChunkKey> left = columns_.ChunksInFiles();
    ASSIGN_OR_RETURN(const auto listed,
                     ListChunks(&source_.store, kSimBucketOfFeed, kEveryEpoch, {}));
    for (const ChunkInfo& chunk : listed) left.erase(chunk.key);
    return left.empty() ? OkStatus() : Aborted("a column file holds {}", ToString(*left.begin()));
  }

  // Late events keep an hour from being quiet, so only the deletion can make its files due.
  Status CheckDeletionFromChangingHour() {
    const Epoch epoch(environment_.NowSeconds());
    for (int chunk = 0; chunk < 3; ++chunk) ledger_.Write(epoch);
    Suspend(2 * kHourSeconds);
    RETURN_IF_ERROR(Eventually("I42: an hour that is over", [&] {
      const std::set<ChunkKey> chunks = columns_.ChunksInFiles();
      return !chunks.empty() && chunks.rbegin()->epoch == epoch ? OkStatus() : Aborted("no file");
    }));
    RETURN_IF_ERROR(DeleteInSource("visitor < 3"));
    Spawn([this, epoch] {
      while (Pause(kSecond / 2)) fibers_.Spawn([this, epoch] { ledger_.Write(epoch); });
    });
    return Eventually(
        "I42: a minute after a deletion", [this] { return CheckColumnFiles(); }, 60);
  }

  // As if a copier had died when its commit of the source's newest chunk was on one replica.
  Status LeaveCommitOnOneReplica() {
    ASSIGN_OR_RETURN(const auto chunks,
                     ListChunks(&source_.store, kSimBucketOfFeed, kEveryEpoch, {}));
    if (chunks.empty()) return Unavailable("the source has no chunk");
    const ChunkKey& key = chunks.back().key;
    ASSIGN_OR_RETURN(const SharedBytes value,
                     source_.store.GetChunks(kSimBucketOfFeed, {chunks.back()})->Next());
    RETURN_IF_ERROR(target_.store.PutChunk(kSimBucketOfFeed, key, Bytes(value.view())));
    const ClusterState& state = *target_.world.shared()->ring.newest();
    const StorePlace place = PlaceOf(state, kSimBucketOfFeed, ManifestKey(key.epoch, key.dc));
    const Member& home = state.members[state.placement[place.partition.value()].homes.front()];
    const SimStore::Nodes& nodes = *target_.world.nodes();
    ClusterNode& node = **std::ranges::find(nodes, home.node, &ClusterNode::id);
    if (!node.is_up()) return Unavailable("the replica is down");
    std::vector<WriteRequest> writes(1);
    CommitWrite& write = writes.front().commit.emplace();
    write.place = place;
    write.commit = {
        .bucket = kSimBucketOfFeed, .epoch = key.epoch, .dc = key.dc, .chunks = {chunks.back()}};
    return node.machine()->store->Write(0, writes).front().status;
  }

  // A node that is down may have the commit.
  std::ptrdiff_t CountReplicasOfCommit(const ChunkKey& key) {
    const ClusterState& state = *target_.world.shared()->ring.newest();
    const StorePlace place = PlaceOf(state, kSimBucketOfFeed, ManifestKey(key.epoch, key.dc));
    const auto is_line = [&](const SyncEntry& entry) {
      return entry.kind == SyncEntry::Kind::kManifest && entry.info.key == key;
    };
    return std::ranges::count_if(*target_.world.nodes(), [&](const auto& node) {
      return !node->is_up() ||
             std::ranges::any_of(node->machine()->AllOf(place.partition), is_line);
    });
  }

  // Some seeds lose so many messages from the start that no pass is complete, and none promises
  // anything.
  Status CheckCopyIsDurable() {
    constexpr std::uint64_t kPatienceSeconds = 10;
    const auto leave = [this] { return LeaveCommitOnOneReplica(); };
    std::vector<ChunkInfo> listed;
    const auto copy = [&]() -> Status {
      RETURN_IF_ERROR(CopyOnce());
      ASSIGN_OR_RETURN(listed, ListChunks(&target_.store, kSimBucketOfFeed, kEveryEpoch, {}));
      return OkStatus();
    };
    if (!Eventually("a failed commit", leave, kPatienceSeconds).ok() ||
        !Eventually("the first pass", copy, kPatienceSeconds).ok()) {
      return OkStatus();
    }
    for (const ChunkInfo& chunk : listed) {
      if (!FirstTtlStillShows(chunk.key.epoch) || CountReplicasOfCommit(chunk.key) >= 2) continue;
      return Aborted("I40: the commit of {} is on one replica", ToString(chunk.key));
    }
    return OkStatus();
  }

  // A pass does not look at the seconds that the source has let expire.
  bool FirstTtlStillShows(Epoch epoch) const {
    return epoch > FirstKept(FirstTtlOf(shared_->seed), environment_.NowSeconds());
  }

  backup::MemoryDestination destination_;
  backup::Repository repository_{&destination_, &environment_, Duration(0)};
  SimColumns columns_{shared_, &fibers_, source_.world.nodes()};
  const FeedMembers* exporters_ = nullptr;
  Expected seen_in_export_;  // at any time
  Expected seen_in_target_;
  Expected in_target_;  // by the complete passes so far
  Expected in_backup_;
  std::size_t busy_ = 0;  // fibers of SpawnBusy
};

SimResult RunRetention(std::uint64_t seed, const SimOptions& options) {
  if (!options.verbose) QuietLog();
  return RetentionWorld(seed, options).Run();
}

}  // namespace

Scenario RetentionScenario() {
  return {.name = "retention",
          .help = "the ttl and the ring change, days pass, and chunks expire beside copies",
          .run = RunRetention,
          .mutations = {"takes_expiry_for_loss", "ignores_longer_ttl", "trusts_lists",
                        "whole_is_shown", "stored_is_shown", "columns_ignore_removals"}};
}

}  // namespace carillon
