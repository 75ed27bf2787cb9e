#include "tests/sim/feed/replication_scenario.h"

#include "base/chunk/chunk_codec.h"
#include "feed/services/replication/replicator.h"
#include "tests/sim/cluster/cluster_world.h"
#include "tests/sim/cluster/retries.h"
#include "tests/sim/feed/sim_side.h"
#include "tests/sim/support/quiet_log.h"

namespace carillon {
namespace {

ClusterSettings SettingsOfEnd(std::uint64_t seed, std::uint32_t partition_bits) {
  const bool faults = seed % 4 != 1;
  return {.nodes_least = 3,
          .nodes_most = 4,
          .partition_bits = partition_bits,
          .writes_per_second = 0,
          .copies = true,
          .fault_every_ms = faults ? 2000u : 0u,
          .admin_every_ms = seed % 2 == 0 ? 3000u : 0u,
          .crashes = faults,
          .cuts = faults,
          .slow_disks = faults,
          .clock_jumps = false,
          .late_ms = faults ? 40u : 4u,
          .slow_anti_entropy = seed % 3 == 0};
}

StatusOr<EventIds> ReadAllEvents(BucketStore* store) {
  ASSIGN_OR_RETURN(const auto chunks, ListChunks(store, kSimBucketOfFeed, kEveryEpoch, {}));
  EventIds ids;
  if (chunks.empty()) return ids;
  const std::unique_ptr<ValueStream> values = store->GetChunks(kSimBucketOfFeed, chunks);
  for (std::size_t i = 0; i < chunks.size(); ++i) {
    ASSIGN_OR_RETURN(const SharedBytes value, values->Next());
    ASSIGN_OR_RETURN(const Bytes lines, DecodeChunkValue(value.view()));
    ids.merge(IdsOfLines(lines));
  }
  return ids;
}

class ReplicationWorld {
 public:
  ReplicationWorld(std::uint64_t seed, const SimOptions& options)
      : source_(seed, SettingsOfEnd(seed, kMinPartitionBits), {}, options.verbose, &events_),
        target_(~seed, SettingsOfEnd(seed / 4, kMinPartitionBits + 1), {}, options.verbose,
                &events_),
        mutations_{.hides_removals = options.mutation == "hides_removals",
                   .marks_early = options.mutation == "marks_early",
                   .hides_late = options.mutation == "hides_late"} {}

  SimResult Run() {
    RunFor(kSecond);
    source_.StartFaults();
    target_.StartFaults();
    ledger_.Start();
    // Two services for one link must be safe.
    for (int i = 0; i < (shared_->seed % 3 == 0 ? 2 : 1); ++i) fibers_.Spawn([this] { Serve(); });
    fibers_.Spawn([this] { CutLink(); });
    fibers_.Spawn([this] { WatchTarget(); });
    RunFor(kStorm);
    source_.StopFaults();
    target_.StopFaults();
    ledger_.Stop();
    fibers_.Spawn([this] { CheckInTheEnd(); });
    for (std::uint64_t second = 0; !IsOver() && !is_checked_; ++second) {
      if (second == ClusterWorld::kCalmSeconds) shared_->Complain("I33: " + unrest_);
      RunFor(kSecond);
      source_.Settle();
      target_.Settle();
    }
    fibers_.End();
    SimResult result{.trace_hash = shared_->trace ^ target_.shared()->trace,
                     .violations = shared_->violations};
    for (const std::string& text : target_.shared()->violations) {
      result.violations.push_back("target: " + text);
    }
    result.counts = {{"events", events_.events()},
                     {"written", ledger_.events()},
                     {"deleted", ledger_.deleted()},
                     {"chunks copied", copied_},
                     {"kills", kills_},
                     {"marks checked", marks_checked_}};
    return result;
  }

 private:
  static constexpr std::uint64_t kStorm = 40 * kSecond;

  bool IsOver() { return !shared_->violations.empty() || !target_.shared()->violations.empty(); }
  bool IsStorm() const { return events_.now() < kStorm; }
  void RunFor(std::uint64_t time) {
    const std::uint64_t until = events_.now() + time;
    while (!IsOver() && events_.RunNext(until)) {
    }
  }

  // For up to twice as long as seconds are new.
  void CutLink() {
    while (fibers_.Sleep(shared_->random.Below(20 * kSecond)) && IsStorm()) {
      is_cut_ = true;
      fibers_.Sleep(shared_->random.Below(2 * Replicator::kNewSeconds * kSecond));
      is_cut_ = false;
    }
  }

  void Serve() {
    while (fibers_.Sleep(shared_->random.Below(5 * kSecond))) {
      const std::uint64_t dies_at = events_.now() + shared_->random.Below(30 * kSecond);
      const auto is_dead = [&] { return dies_at < kStorm && events_.now() >= dies_at; };
      const auto near = [&] { return is_dead() ? Unavailable("killed") : OkStatus(); };
      const auto far = [&] {
        fibers_.Sleep(shared_->random.Below(100 * kMillisecond));
        return is_cut_ ? Unavailable("the link is cut") : near();
      };
      SimSide from(&at_source_, far, mutations_);
      SimSide to(&at_target_, near, {.hides_late = mutations_.hides_late});
      to.NoteDoubtfulIn(&doubtful_);
      Replicator replicator(&from, &to, &at_target_.clock(), {.dc = "1", .writer = 5});
      for (std::uint64_t pause = 0; fibers_.Sleep(pause) && !is_dead();) {
        const StatusOr<Duration> next = replicator.Step();
        (void)replicator.Seal();  // the next round repeats it
        pause = next.ok() ? static_cast<std::uint64_t>(next->count() + 999) / 1000 : kRetryPause;
      }
      copied_ += replicator.totals().chunks;
      kills_ += is_dead() ? 1 : 0;
    }
  }

  static StatusOr<Epoch> MarkOf(SimStore* store) {
    ASSIGN_OR_RETURN(const SecondsAnswer page,
                     store->ListSeconds(kSimBucketOfFeed, EpochsFrom(0, 1), {}));
    return page.watermarks.empty() ? Epoch() : page.watermarks.front().second;
  }

  void WatchTarget() {
    while (fibers_.Sleep(shared_->random.Below(kSecond))) {
      const StatusOr<Epoch> mark = MarkOf(&at_target_);
      std::set<Epoch> excused;
      for (const ChunkKey& line : doubtful_) excused.insert(line.epoch);
      const StatusOr<EventIds> stored = ReadAllEvents(&at_target_);
      if (!mark.ok() || !stored.ok()) continue;
      marks_checked_ += *mark != Epoch() ? 1 : 0;
      const std::string wrong = ledger_.CheckCopy(*stored, *mark, excused);
      if (!wrong.empty()) return shared_->Complain(wrong);
    }
  }

  // Empty: all is as it should be in the end.
  StatusOr<std::string> FindUnrest() {
    if (!ledger_.is_idle()) return "writers or deleters do not come to an end";
    ASSIGN_OR_RETURN(const EventIds here, ReadAllEvents(&at_source_));
    ASSIGN_OR_RETURN(const EventIds there, ReadAllEvents(&at_target_));
    if (here != there) return "the target has " + DifferenceOf(there, here);
    if (std::string wrong = ledger_.Check(there); !wrong.empty()) return wrong;
    ASSIGN_OR_RETURN(const Epoch sealed, MarkOf(&at_source_));
    ASSIGN_OR_RETURN(const Epoch complete, MarkOf(&at_target_));
    if (complete < sealed) return fmt::format("the target's mark is {}, not {}", complete, sealed);
    SimSide source(&at_source_, OkStatus);
    SimSide target(&at_target_, OkStatus);
    for (const auto& [from, to] : {std::pair(&source, &target), std::pair(&target, &source)}) {
      Copier copier(from, to, &at_target_.clock(), {});
      ASSIGN_OR_RETURN(const auto hours, from->ListHours(kEveryEpoch));
      for (const auto& [hour, token] : hours.tokens) {
        for (EpochRange rest = EpochsOfHour(hour); rest.first < rest.limit;) {
          ASSIGN_OR_RETURN(const PendingCopy plan, copier.Compare(rest));
          if (!plan.commits.empty()) return fmt::format("a pass would change hour {}", hour);
          rest.first = plan.range.limit;
        }
      }
      if (!copier.totals().conflicts.empty()) return "a key has other bytes in the target";
    }
    return "";
  }

  void CheckInTheEnd() {
    while (!is_checked_ && fibers_.Sleep(2 * kSecond)) {
      const StatusOr<std::string> unrest = FindUnrest();
      unrest_ = unrest.ok() ? *unrest : ToString(unrest.status());
      is_checked_ = unrest_.empty();
    }
  }

  EventQueue events_;
  ClusterWorld source_;
  ClusterWorld target_;
  const SideMutations mutations_;
  ClusterShared* const shared_ = source_.shared();
  Fibers fibers_{&events_};
  SimStore at_source_{shared_, &fibers_, source_.nodes()};
  SimStore at_target_{target_.shared(), &fibers_, target_.nodes()};
  FeedLedger ledger_{shared_, &fibers_, &at_source_};
  std::set<ChunkKey> doubtful_;
  bool is_cut_ = false;
  bool is_checked_ = false;
  std::string unrest_;
  std::uint64_t copied_ = 0;
  std::uint64_t kills_ = 0;
  std::uint64_t marks_checked_ = 0;
};

SimResult RunReplication(std::uint64_t seed, const SimOptions& options) {
  if (!options.verbose) QuietLog();
  return ReplicationWorld(seed, options).Run();
}

}  // namespace

Scenario ReplicationScenario() {
  return {.name = "replication",
          .help = "two clusters, and a replicator between them",
          .run = RunReplication,
          .mutations = {"hides_removals", "marks_early", "hides_late"}};
}

}  // namespace carillon
