#include "server/node/repair/sync_target.h"

#include <algorithm>
#include <utility>

#include "base/contains.h"
#include "ring/placement/hash_ring.h"
#include "ring/report/ring_summary.h"
#include "ring/state/bucket_ttl.h"
#include "ring/state/ring_level.h"
#include "server/node/protocol/request_checks.h"
#include "server/node/repair/digest_sums.h"
#include "server/node/repair/sync_pace.h"

namespace carillon {
namespace {

std::uint64_t TtlOf(const EntryLine& entry) {
  const std::uint64_t epoch = entry.info.key.epoch.value();
  return entry.expire_at == 0 ? 0 : std::max<std::uint64_t>(entry.expire_at - epoch, 1);
}

SyncMode SyncOf(const ClusterState& state, const std::string& bucket) {
  const BucketProperties* properties = state.FindBucket(bucket);
  return properties == nullptr ? SyncMode::kAlways : properties->sync;
}

// Digests count an expired record until its segment goes. After a raise of the ttl, the other node
// may have the same record alive.
bool MayHaveRenewedRecords(const DigestLine& line, const ClusterState& state) {
  const auto changes = state.ttl_changes.find(line.bucket);
  return changes != state.ttl_changes.end() && !IsClaimSlot(line.hour) &&
         line.hour * kHourSeconds <= changes->second.back().at;
}

}  // namespace

SyncTarget::SyncTarget(PartitionId partition, const NodeId& source, std::uint64_t bytes_per_second,
                       Scope scope, UnevenHours* uneven)
    : partition_(partition),
      source_(source),
      bytes_per_second_(bytes_per_second),
      settled_only_(scope.settled_only),
      thorough_(scope.thorough),
      only_removals_(scope.only_removals),
      only_surplus_(scope.only_surplus),
      only_settling_(scope.only_settling),
      has_surplus_(scope.has_surplus),
      uneven_(uneven) {}

void SyncTarget::End(Status status) {
  if (done_) return;
  done_ = true;
  status_ = status.ok() ? shortfall_ : std::move(status);
}

void SyncTarget::Start(Outbox* out) {
  compares_totals_ = settled_only_ && !thorough_;
  if (!compares_totals_) return ListBoth(out);
  out->Do(ListDigests{.operation = out->Begin(), .partition = partition_, .only_total = true});
}

void SyncTarget::ListBoth(Outbox* out) {
  asked_ = out->Ask(source_, SyncDigests{.partition = partition_});
  ListOurs(out);
}

void SyncTarget::ListOurs(Outbox* out) {
  compares_totals_ = false;
  out->Do(ListDigests{.operation = out->Begin(), .partition = partition_});
}

void SyncTarget::HandleTotal(const DigestsDone& done, Outbox* out) {
  if (!done.damaged.empty()) return ListBoth(out);
  const Scene& scene = out->scene();
  const DigestLine sum = ComparedSum(*scene.state, partition_, done.lines, scene.node, source_);
  asked_ = out->Ask(source_, SyncDigests{.partition = partition_, .unless_total = sum});
}

void SyncTarget::Handle(DigestsDone done, Outbox* out) {
  if (done_ || ours_) return;
  if (!done.status.ok()) return End(std::move(done.status));
  if (compares_totals_) return HandleTotal(done, out);
  ours_ = std::move(done.lines);
  damaged_.insert(done.damaged.begin(), done.damaged.end());
  Compare(out);
}

void SyncTarget::Handle(PeerReplied replied, Outbox* out) {
  if (done_ || asked_ != replied.operation) return;
  asked_.reset();
  PeerReply& reply = replied.reply;
  if (!reply.status.ok()) return End(std::move(reply.status));
  if (auto* digests = std::get_if<DigestsReply>(&reply.value)) {
    if (compares_totals_ && digests->lines.empty()) return End(OkStatus());
    theirs_ = std::move(digests->lines);
    TakeMarks(out->scene());
    return compares_totals_ ? ListOurs(out) : Compare(out);
  }
  if (auto* entries = std::get_if<EntriesReply>(&reply.value)) {
    their_entries_.insert(their_entries_.end(), std::make_move_iterator(entries->entries.begin()),
                          std::make_move_iterator(entries->entries.end()));
    if (!entries->next.empty()) return AskTheirs(std::move(entries->next), out);
    theirs_whole_ = true;
    return FindMissing(out);
  }
  if (auto* page = std::get_if<ClaimEntriesReply>(&reply.value)) {
    their_claims_.insert(their_claims_.end(), page->claims.begin(), page->claims.end());
    if (!page->next.empty()) return AskTheirs(std::move(page->next), out);
    theirs_whole_ = true;
    return FindMissing(out);
  }
  if (auto* values = std::get_if<ReadReply>(&reply.value)) return StoreBatch(*values, out);
  End(Internal("the source node of a partition transfer sent a reply of the wrong type"));
}

bool SyncTarget::IsExpiring(const DigestLine& line, const Scene& scene) const {
  const BucketEdges edges = EdgesOf(*scene.state, line.bucket, scene.now_seconds());
  return Epoch(line.hour * kHourSeconds) < edges.ShownFor(1);
}

bool SyncTarget::Keeps(const std::string& bucket, const Scene& scene) const {
  return IsReplica(*scene.state, partition_, bucket, scene.node) ||
         scene.mutations.pulls_every_bucket;
}

bool SyncTarget::Skips(const std::string& bucket, const Scene& scene) const {
  if (!only_settling_) return false;
  if (scene.state->FindBucket(bucket) == nullptr) return true;
  const BucketRules rules = RulesOf(*scene.state, bucket);
  const WriteSets sets = WriteSetsOf(scene.state->placement[partition_.value()], rules.now.n_val);
  return !rules.before || !Contains(sets.members, scene.self);
}

// Of the hour under way.
bool SyncTarget::UsesReserve(const Scene& scene) const {
  const std::string& bucket = hours_.front().bucket;
  if (scene.state->FindBucket(bucket) == nullptr) return false;
  const BucketRules rules = RulesOf(*scene.state, bucket);
  if (only_settling_) return rules.MostHomes() > rules.now.n_val;
  const std::optional<MemberIndex> source = scene.state->IndexOf(source_);
  return only_surplus_ && has_surplus_ && source &&
         Contains(scene.state->placement[partition_.value()].homes, *source);
}

// Takes the marks out of `theirs_`. Damage matters where the source gives up its copy: in the first
// phase of a move, and in a handoff. Lost data does not hold up a handoff, which cannot drop it.
void SyncTarget::TakeMarks(const Scene& scene) {
  const auto is_mark = [](const DigestLine& line) { return line.count == 0; };
  std::vector<std::string> lost;  // buckets
  for (const DigestLine& line : *theirs_) {
    if (!is_mark(line) || !Confirms() || !Keeps(line.bucket, scene) || Skips(line.bucket, scene))
      continue;
    if (line.hour != DigestsReply::kLostData) {
      const bool gives_up = scene.state->placement[partition_.value()].phase == Phase::kDual ||
                            !IsReplica(*scene.state, partition_, line.bucket, source_);
      if (gives_up) their_damaged_.insert({.bucket = line.bucket, .hour = line.hour});
    } else if (!only_surplus_) {
      lost.push_back(line.bucket);
    }
  }
  std::erase_if(*theirs_, is_mark);
  if (lost.empty()) return;
  their_damaged_.clear();  // the pull does not count anyway
  source_status_ = DataLoss(
      "{0} has lost data of bucket {1}{2}, and no other running replica is sure to have it; start "
      "the nodes that are down; or restart {0} with its files and all data directories that it has "
      "had, also one that stood in for an unmounted disk; or stop {0}, and give the data up with "
      "`carillon segment accept-loss`",
      NameOf(*scene.state, source_), lost.front(),
      lost.size() > 1 ? fmt::format(" and {} more", lost.size() - 1) : "");
}

Status SyncTarget::CannotCopy(const ChunkKey& key, const Status& why, const Scene& scene) const {
  const std::string name = NameOf(*scene.state, source_);
  const Member* const source = scene.state->FindMember(source_);
  const bool moves = scene.state->IsMoving();
  const bool needs_plan = moves || source == nullptr || source->role == MemberRole::kNormal;
  return DataLoss(
      "{0} cannot read chunk {1} of bucket {2} ({3}); fix its disk, or put the chunk again, or "
      "give "
      "the chunk up with {4}`carillon ring remove {0}`{5}",
      name, ToString(key), hours_.front().bucket, Message(why),
      moves ? "`carillon ring abort`, " : "",
      needs_plan ? " and `carillon ring plan --accept-loss`" : "");
}

void SyncTarget::Compare(Outbox* out) {
  if (!theirs_ || !ours_) return;
  const bool first = ++comparisons_ == 1;
  const std::map<HourName, Difference> before = std::exchange(undecided_, {});
  std::map<std::pair<std::string, std::uint64_t>, const DigestLine*> mine;
  for (const DigestLine& line : *ours_) mine[{line.bucket, line.hour}] = &line;
  for (const DigestLine& line : *theirs_) {
    const HourName name{.bucket = line.bucket, .hour = line.hour};
    const auto last = before.find(name);
    const bool is_surplus = !IsReplica(*out->scene().state, partition_, line.bucket, source_);
    if (first && is_surplus) AddDigest(line, &total_);
    if ((!first && last == before.end()) || (only_surplus_ && !is_surplus)) continue;
    if (Skips(line.bucket, out->scene())) continue;
    const bool only_removals = only_removals_ || !Keeps(line.bucket, out->scene());
    needs_sync_ = Confirms();
    const auto found = mine.find({line.bucket, line.hour});
    const DigestLine own = found == mine.end() ? DigestLine() : *found->second;
    const bool damaged = damaged_.contains(name);
    const bool agrees = own == line || (!first && own == last->second.theirs);
    // The source of a transfer or a handoff drops its copy afterwards.
    const bool distrusts =
        !settled_only_ && !only_removals && MayHaveRenewedRecords(line, *out->scene().state);
    if (line.count == 0 || (agrees && !damaged && !distrusts) || LeavesOut(line, out->scene()))
      continue;
    if (only_removals && (own.count == 0 || IsClaimSlot(line.hour))) continue;
    UnevenHours::Hashes met;
    if (settled_only_ && !damaged && !only_removals &&
        uneven_->IsPulled({partition_, source_}, line, own, out->scene(), &met)) {
      uneven_met_.merge(met);
      continue;
    }
    if (settled_only_ && !damaged && !IsClaimSlot(line.hour) && line.count >= kLargeHour) {
      if (!thorough_ && IsExpiring(line, out->scene())) continue;
      const bool changes = first || line != last->second.theirs || own != last->second.ours;
      if (changes && comparisons_ < kMaxComparisons) {
        undecided_[name] = {.theirs = line, .ours = own};
        continue;
      }
    }
    uneven_met_.merge(met);
    hours_.push_back(name);
  }
  if (!undecided_.empty()) {
    theirs_.reset();
    ours_.reset();
    pause_until_ = out->scene().time.now + kCompareAgainAfter;
    return out->WakeAt(*pause_until_);
  }
  std::stable_sort(hours_.begin(), hours_.end(),
                   [](const HourName& a, const HourName& b) { return a.hour > b.hour; });
  progress_.hours = hours_.size();
  theirs_.reset();
  ours_ = std::vector<DigestLine>();
  NextHour(out);
}

void SyncTarget::NextHour(Outbox* out) {
  if (hours_.empty()) {
    if (std::exchange(needs_sync_, false) && shortfall_.ok()) return SyncDisk(out);
    if (settled_only_ && shortfall_.ok()) {
      uneven_->Remember({partition_, source_}, std::move(uneven_met_), *out->scene().state);
    }
    return End(OkStatus());
  }
  their_entries_.clear();
  our_entries_.clear();
  their_claims_.clear();
  our_claims_.clear();
  theirs_whole_ = ours_whole_ = false;
  asked_at_ = out->scene().time.now;
  const bool with_damaged = their_damaged_.contains(hours_.front());
  AskTheirs(with_damaged ? Bytes(SyncEntries::kWithDamaged) : Bytes(), out);
  AskOurs({}, out);
}

// A commit without chunks stores nothing, and so counts as a repeat. The store syncs all logs of
// the partition's disk before it acknowledges a repeat with SyncMode::kAlways.
void SyncTarget::SyncDisk(Outbox* out) {
  StoreCommit commit;
  commit.operation = out->Begin();
  commit.place = {.partition = partition_,
                  .ring_position = static_cast<std::uint16_t>(
                      partition_.value() << (16 - out->scene().state->partition_bits))};
  commit.sync = SyncMode::kAlways;
  writes_.insert(commit.operation);
  out->Do(std::move(commit));
}

void SyncTarget::AskTheirs(Bytes after, Outbox* out) {
  if (IsClaimSlot(hours_.front().hour)) {
    asked_ = out->Ask(source_, SyncClaims{.partition = partition_,
                                          .bucket = hours_.front().bucket,
                                          .slot = hours_.front().hour,
                                          .after = std::move(after)});
    return;
  }
  asked_ = out->Ask(source_, SyncEntries{.partition = partition_,
                                         .bucket = hours_.front().bucket,
                                         .hour = hours_.front().hour,
                                         .after = std::move(after)});
}

void SyncTarget::AskOurs(Bytes after, Outbox* out) {
  if (IsClaimSlot(hours_.front().hour)) {
    out->Do(ListClaims{.operation = out->Begin(),
                       .partition = partition_,
                       .bucket = hours_.front().bucket,
                       .slot = hours_.front().hour,
                       .after = std::move(after)});
    return;
  }
  out->Do(ListEntries{.operation = out->Begin(),
                      .partition = partition_,
                      .bucket = hours_.front().bucket,
                      .hour = hours_.front().hour,
                      .after = std::move(after)});
}

void SyncTarget::Handle(EntriesDone done, Outbox* out) {
  if (done_) return;
  if (!done.status.ok()) return End(std::move(done.status));
  for (EntryLine& entry : done.page.entries) {
    EntryName name(entry.manifest, std::exchange(entry.info.key, {}));
    our_entries_.emplace(std::move(name), std::move(entry.info));
  }
  if (!done.page.next.empty()) return AskOurs(std::move(done.page.next), out);
  ours_whole_ = true;
  FindMissing(out);
}

// Takes out of `their_entries_` what a surplus copy does not need. A manifest's removal comes with
// the other entries of its second, because a list must not show it without the chunk's successor.
void SyncTarget::LeaveOnlyRemovals(const Scene& scene) {
  if (scene.mutations.surplus_misses_removals) their_entries_.clear();
  std::set<std::pair<Epoch, std::string>> seconds;
  for (const EntryLine& entry : their_entries_) {
    const ChunkKey& key = entry.info.key;
    if (entry.manifest && IsRemoval(key) && our_entries_.contains({true, RemovedBy(key)})) {
      seconds.emplace(key.epoch, key.dc);
    }
  }
  std::erase_if(their_entries_, [&](const EntryLine& entry) {
    const ChunkKey& key = entry.info.key;
    if (entry.manifest) return !seconds.contains({key.epoch, key.dc});
    return entry.info.value_bytes != 0 || !our_entries_.contains({false, key});
  });
}

void SyncTarget::FindMissing(Outbox* out) {
  if (!theirs_whole_ || !ours_whole_) return;
  if (IsClaimSlot(hours_.front().hour)) return FindMissingClaims(out);
  if (!Keeps(hours_.front().bucket, out->scene())) LeaveOnlyRemovals(out->scene());
  const std::uint64_t now = out->scene().now_seconds();
  for (EntryLine& entry : their_entries_) {
    const bool expired = entry.expire_at != 0 && entry.expire_at <= now;
    if (expired) continue;
    // Damage is repaired at any age: the node reports it until then.
    if (uneven_->IsBeforeEdge(entry, hours_.front().bucket, out->scene()) &&
        !damaged_.contains(hours_.front()))
      continue;
    const auto ours = our_entries_.find({entry.manifest, entry.info.key});
    const bool is_removed =
        !entry.manifest && entry.info.value_bytes == 0 && !out->scene().mutations.pulls_no_removals;
    const bool has_ours = ours != our_entries_.end();
    const bool removes_ours = has_ours && is_removed && ours->second.value_bytes != 0;
    if (only_removals_ && !removes_ours) continue;
    if (has_ours && !removes_ours) {
      if (ours->second.value_bytes == 0 || ours->second.value_crc == entry.info.value_crc) continue;
      if (!entry.manifest || !ListSameEvents(ours->second, entry.info)) {
        NoteDifference(std::move(entry), out->scene());
      } else if (!our_entries_.contains({true, RemovalOf(entry.info.key)})) {
        out->Do(MergeChunk{.bucket = hours_.front().bucket, .entry = std::move(entry.info)});
      }
      continue;
    }
    if (entry.manifest) {
      missing_lines_.push_back(std::move(entry));
    } else {
      missing_chunks_.push_back(std::move(entry));
    }
  }
  their_entries_.clear();
  our_entries_.clear();
  GoOn(out);
}

// Replicas keep their rival entries, so a loss that each pull reported could never be closed. If w
// is a majority, one of two commits has needed a fallback, whose handoff reports the loss once.
void SyncTarget::NoteDifference(EntryLine theirs, const Scene& scene) {
  const std::string& bucket = hours_.front().bucket;
  ChunkKey& key = theirs.info.key;
  if (!theirs.manifest) {
    if (conflicts_.size() < kMaxConflicts) conflicts_.emplace_back(bucket, std::move(key));
    return;
  }
  const BucketProperties* const properties = scene.state->FindBucket(bucket);
  if (properties == nullptr || IsRemoval(key)) return;
  if (IsReplica(*scene.state, partition_, bucket, source_) &&
      (2 * properties->AcksWanted() > properties->n_val ||
       our_entries_.contains({true, RemovalOf(key)}))) {
    return;
  }
  const EpochRange second = EpochsFrom(key.epoch.value(), key.epoch.value() + 1);
  EpochRange& seconds = rival_commits_.try_emplace(hours_.front(), second).first->second;
  seconds = {.first = std::min(seconds.first, second.first),
             .limit = std::max(seconds.limit, second.limit)};
}

// What is next of the hour under way: a batch of chunks, its manifest lines, or the next hour.
void SyncTarget::GoOn(Outbox* out) {
  if (done_ || asked_ || !writes_.empty() || pause_until_) return;
  stores_lines_ = missing_chunks_.empty() && !missing_lines_.empty();
  if (!missing_chunks_.empty()) return FetchBatch(out);
  if (!missing_lines_.empty()) return StoreLines(out);
  if (!missing_claims_.empty()) return StoreClaimBatch(out);
  if (hours_.empty()) return End(OkStatus());  // SyncDisk has ended
  hours_.pop_front();
  ++progress_.hours_done;
  NextHour(out);
}

void SyncTarget::FetchBatch(Outbox* out) {
  batch_.clear();
  std::size_t bytes = 0;
  SyncFetch fetch{.partition = partition_, .bucket = hours_.front().bucket, .keys = {}};
  while (!missing_chunks_.empty() && batch_.size() < kBatchKeys &&
         (batch_.empty() || bytes + missing_chunks_.front().info.value_bytes <= kBatchBytes)) {
    bytes += missing_chunks_.front().info.value_bytes;
    fetch.keys.push_back(missing_chunks_.front().info.key);
    batch_.push_back(std::move(missing_chunks_.front()));
    missing_chunks_.pop_front();
  }
  asked_ = out->Ask(source_, std::move(fetch));
  asked_at_ = out->scene().time.now;
}

StorePlace SyncTarget::PlaceOfKey(const std::string& key, const Outbox& out) const {
  return PlaceOf(*out.scene().state, hours_.front().bucket, key);
}

void SyncTarget::StoreBatch(ReadReply reply, Outbox* out) {
  std::uint64_t bytes = 0;
  const std::string& bucket = hours_.front().bucket;
  const bool uses_reserve = UsesReserve(out->scene());
  for (std::size_t i = 0; i < batch_.size() && i < reply.values.size(); ++i) {
    ReplicaValue& value = reply.values[i];
    if (value.status.code() == StatusCode::kDataLoss && batch_[i].info.value_bytes == 0) {
      // The entry of a removal says all that its damaged record did.
      value = {.status = OkStatus(), .value = {}, .value_crc = batch_[i].info.value_crc};
    }
    if (!value.status.ok()) {
      shortfall_ = CannotCopy(batch_[i].info.key, value.status, out->scene());
      continue;
    }
    bytes += value.value.size();
    writes_.insert(out->Write(out->scene().self,
                              ReplicaPut{.place = PlaceOfKey(ToString(batch_[i].info.key), *out),
                                         .bucket = bucket,
                                         .key = batch_[i].info.key,
                                         .value = Rope(std::move(value.value)),
                                         .value_crc = value.value_crc,
                                         .ttl_seconds = TtlOf(batch_[i]),
                                         .sync = SyncOf(*out->scene().state, bucket),
                                         .uses_reserve = uses_reserve}));
    ++progress_.chunks;
  }
  // Fewer answers than asked for: the rest is asked for again.
  for (std::size_t i = batch_.size(); i > reply.values.size(); --i) {
    missing_chunks_.push_front(std::move(batch_[i - 1]));
  }
  if (reply.values.empty())
    return End(
        Internal("the source node of a partition transfer returned none of the requested chunks"));
  batch_.clear();
  progress_.bytes += bytes;
  Rest(bytes, out);
  GoOn(out);
}

// The lines of a second that expire together are one commit.
void SyncTarget::StoreLines(Outbox* out) {
  const std::string& bucket = hours_.front().bucket;
  std::map<std::tuple<Epoch, std::string, std::uint64_t>, std::vector<ReplicaCommit>> commits;
  const bool uses_reserve = UsesReserve(out->scene());
  for (EntryLine& line : missing_lines_) {
    const std::uint64_t ttl = TtlOf(line);
    auto& of_second = commits[{line.info.key.epoch, line.info.key.dc, ttl}];
    if (of_second.empty() || of_second.back().commit.chunks.size() >= kMaxChunksPerCommit) {
      ReplicaCommit commit;
      commit.place = PlaceOfKey(ManifestKey(line.info.key.epoch, line.info.key.dc), *out);
      commit.commit.bucket = bucket;
      commit.commit.epoch = line.info.key.epoch;
      commit.commit.dc = line.info.key.dc;
      commit.ttl_seconds = ttl;
      commit.merges = true;
      commit.uses_reserve = uses_reserve;
      commit.sync = SyncOf(*out->scene().state, bucket);
      of_second.push_back(std::move(commit));
    }
    of_second.back().commit.chunks.push_back(std::move(line.info));
    ++progress_.lines;
  }
  missing_lines_.clear();
  for (auto& [second, of_second] : commits) {
    for (ReplicaCommit& commit : of_second) {
      writes_.insert(out->Write(out->scene().self, ReplicaWrite(std::move(commit))));
    }
  }
}

void SyncTarget::Rest(std::uint64_t bytes, Outbox* out) {
  const Instant now = out->scene().time.now;
  const Duration pause = PauseAfterBatch(bytes, now - asked_at_, bytes_per_second_);
  if (pause <= Duration::zero()) return;
  pause_until_ = now + pause;
  out->WakeAt(*pause_until_);
}

void SyncTarget::Handle(const WriteDone& done, Outbox* out) {
  HandleStored(done.operation, done.status, out);
}

void SyncTarget::HandleStored(OperationId operation, const Status& status, Outbox* out) {
  if (writes_.erase(operation) == 0 || done_) return;
  // Of other bytes under one key what is stored here stays: ConflictRepair decides. A rival entry
  // that has arrived meanwhile refuses the other entries of its second too: the next pull sees it.
  if (!status.ok() && (stores_lines_ || status.code() != StatusCode::kAlreadyExists)) {
    return End(Annotate(status, "storing the data copied from another node"));
  }
  GoOn(out);
}

void SyncTarget::HandleTime(Outbox* out) {
  if (!pause_until_ || out->scene().time.now < *pause_until_) return;
  pause_until_.reset();
  if (!undecided_.empty()) return ListBoth(out);
  GoOn(out);
}

}  // namespace carillon
