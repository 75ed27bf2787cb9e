#pragma once

#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/node/protocol/input.h"
#include "server/node/protocol/outbox.h"
#include "server/node/repair/uneven_hours.h"

namespace carillon {

// How far a pull has come.
struct SyncProgress {
  std::uint64_t hours = 0;  // (bucket, hour)s that differ
  std::uint64_t hours_done = 0;
  std::uint64_t chunks = 0;  // stored here by it
  std::uint64_t lines = 0;   // of manifests, likewise
  std::uint64_t claims = 0;  // likewise
  std::uint64_t bytes = 0;   // of values, received
};

// Pulls everything of one partition that one other node has and this one lacks, of the buckets of
// which this node is a replica (IsReplica). For a surplus copy here, it pulls only what removes the
// copy's chunks and manifest entries.
//
//   Start --> digests --differ--> an hour: entries --> chunks, lines --next hour--+
//                \--agree                  ^------------------------------------ -+
//                 \--> done                                    \--none left--> done
//
// An hour with damage here is looked through though the digests agree: what is damaged counts as
// missing. The newest hour first. Chunks are stored like any write, before the lines of manifests
// of that hour; what is expired is passed over; what is stored here with other bytes stays, and is
// named (conflicts). What either side has removed is removed. After a failure the rest is not
// tried: a later pull asks only for what is still missing.
//
// A slot of claims is looked through in the same way. Claims are stored as pulled by a home that
// votes on them, as copied by one that does not yet. `settled_only` leaves out slots that are not
// over yet, or whose claims have all expired: of those homes differ all the time.
//
// With `settled_only`, an hour of kLargeHour entries is not listed for a difference that passes:
//   * Writes under way. The digests are compared again after a pause, while they keep changing, up
//     to kMaxComparisons times.
//   * Expiry. Replicas remove their segments at different times, so an hour that has begun to
//   expire
//     always differs. Only a pull that is `thorough` lists it.
//
// With `settled_only`, a pull that is not `thorough` first compares one sum of the partition's
// digests (ComparedSum). If the sums agree and nothing is damaged here, neither node lists its
// digests.
//
// With `only_removals`, it removes the chunks stored here that the source has removed, and takes
// nothing else. It lists every hour that differs and has entries here, without a pause.
//
// With `only_surplus`, it leaves out the buckets of which the source is a replica.
//
// With `only_settling`, it takes only the buckets whose rule settles, and of which this node is a
// replica by the new rule.
//
// A full disk takes the copies for which its own drops wait (ChunkWrite::uses_reserve): those that
// settle a lower n_val, and with `has_surplus` those that another listed node hands off.
//
// A pull with neither `settled_only` nor `only_removals` *confirms* a copy, which the source may
// drop afterwards. It ends with a sync of this node's disk, whatever the buckets' `sync`. That also
// covers the data that was here before the pull. It also heeds the source's marks (DigestsReply):
// it fails for a damaged chunk that this node lacks too, and reports lost data in source_status.
//
// Before this node's edge of early removal, it takes only removals (uneven_hours.h).
//
// Throttled, and behind live traffic: after each batch it rests as PauseAfterBatch says.
// Pure. One owner at a time. Memory: the entries of one hour or slot, one batch of values.
class SyncTarget {
 public:
  static constexpr std::size_t kBatchKeys = 64;
  static constexpr std::size_t kBatchBytes = std::size_t{1} << 20;

  static constexpr std::size_t kMaxConflicts = 1'000;
  static constexpr std::size_t kBatchClaims = 2'000;
  static constexpr std::uint64_t kSettledAfterSeconds = 10;  // a slot, after its end
  static constexpr std::uint64_t kLargeHour = 500;
  static constexpr int kMaxComparisons = 5;
  static constexpr Duration kCompareAgainAfter = std::chrono::milliseconds(600);

  struct Scope {
    bool settled_only = false;
    bool thorough = false;
    bool only_removals = false;
    bool only_surplus = false;
    bool only_settling = false;
    bool has_surplus = false;  // this node has copies to give away
  };
  SyncTarget(PartitionId partition, const NodeId& source, std::uint64_t bytes_per_second,
             Scope scope, UnevenHours* uneven);

  void Start(Outbox* out);
  void Handle(PeerReplied replied, Outbox* out);
  void Handle(DigestsDone done, Outbox* out);
  void Handle(EntriesDone done, Outbox* out);
  void Handle(const WriteDone& done, Outbox* out);
  void Handle(ClaimsListed done, Outbox* out);
  void Handle(const ClaimsDone& done, Outbox* out);
  void HandleTime(Outbox* out);

  bool done() const { return done_; }
  // Of a pull that is done. OK: this node holds all of its own buckets that the source held, as of
  // `total`; with `only_removals`, no chunk that the source had removed.
  const Status& status() const { return status_; }
  // Of a pull that confirms. DATA_LOSS: the source may lack acknowledged data of a bucket that this
  // node keeps, so it does not count as a source. The message names the remedy.
  const Status& source_status() const { return source_status_; }
  // The sum of the digests that the source has listed of buckets of which it is no replica.
  const DigestLine& total() const { return total_; }
  const SyncProgress& progress() const { return progress_; }
  // Chunks that the source has with other bytes than this node: at most kMaxConflicts.
  const std::vector<std::pair<std::string, ChunkKey>>& conflicts() const { return conflicts_; }
  // For each hour, the span of the seconds in which the source lists other bytes under a key than
  // this node. Two commits of that key may have been acknowledged.
  using RivalCommits = std::map<HourName, EpochRange>;
  const RivalCommits& rival_commits() const { return rival_commits_; }
  PartitionId partition() const { return partition_; }
  const NodeId& source() const { return source_; }

 private:
  using EntryName = std::pair<bool, ChunkKey>;  // manifest or chunk

  // The digests of a large hour that differed at the last comparison.
  struct Difference {
    DigestLine theirs;
    DigestLine ours;
  };

  void ListBoth(Outbox* out);
  void ListOurs(Outbox* out);
  void HandleTotal(const DigestsDone& done, Outbox* out);
  void TakeMarks(const Scene& scene);
  Status CannotCopy(const ChunkKey& key, const Status& why, const Scene& scene) const;
  void Compare(Outbox* out);
  bool IsExpiring(const DigestLine& line, const Scene& scene) const;
  bool Keeps(const std::string& bucket, const Scene& scene) const;
  bool Skips(const std::string& bucket, const Scene& scene) const;
  bool UsesReserve(const Scene& scene) const;
  void LeaveOnlyRemovals(const Scene& scene);
  bool Confirms() const { return !settled_only_ && !only_removals_; }
  void NextHour(Outbox* out);
  void SyncDisk(Outbox* out);
  void AskTheirs(Bytes after, Outbox* out);
  void AskOurs(Bytes after, Outbox* out);
  void FindMissing(Outbox* out);
  void NoteDifference(EntryLine theirs, const Scene& scene);
  void GoOn(Outbox* out);
  void FetchBatch(Outbox* out);
  void StoreBatch(ReadReply reply, Outbox* out);
  void StoreLines(Outbox* out);
  // sync_claims.cc
  bool LeavesOut(const DigestLine& line, const Scene& scene) const;
  void FindMissingClaims(Outbox* out);
  void StoreClaimBatch(Outbox* out);
  void Rest(std::uint64_t bytes, Outbox* out);
  void HandleStored(OperationId operation, const Status& status, Outbox* out);
  void End(Status status);
  StorePlace PlaceOfKey(const std::string& key, const Outbox& out) const;

  const PartitionId partition_;
  const NodeId source_;
  const std::uint64_t bytes_per_second_;
  const bool settled_only_;
  const bool thorough_;
  const bool only_removals_;
  const bool only_surplus_;
  const bool only_settling_;
  const bool has_surplus_;
  UnevenHours* const uneven_;  // outlives the pull
  UnevenHours::Hashes uneven_met_;

  bool compares_totals_ = false;  // no digests have been listed here yet
  std::optional<std::vector<DigestLine>> theirs_;
  std::optional<std::vector<DigestLine>> ours_;
  DigestLine total_;
  bool needs_sync_ = false;  // the pull confirms data, and has not asked for the sync yet
  int comparisons_ = 0;
  std::map<HourName, Difference> undecided_;  // to be compared again
  std::set<HourName> damaged_;                // here: to be pulled though digests agree
  std::set<HourName> their_damaged_;          // to be listed with their damaged entries
  std::deque<HourName> hours_;                // left, the first is under way

  std::vector<EntryLine> their_entries_;
  std::map<EntryName, ChunkInfo> our_entries_;  // the values have no keys
  bool theirs_whole_ = false;
  bool ours_whole_ = false;
  std::deque<EntryLine> missing_chunks_;
  std::vector<EntryLine> missing_lines_;
  std::vector<StoredClaim> their_claims_;
  std::map<ClaimId, StoredClaim> our_claims_;
  std::vector<StoredClaim> missing_claims_;                  // the last ones first
  std::vector<std::pair<std::string, ChunkKey>> conflicts_;  // bucket, key
  std::vector<EntryLine> batch_;
  RivalCommits rival_commits_;
  std::set<OperationId> writes_;
  bool stores_lines_ = false;  // `writes_` are of manifests
  std::optional<OperationId> asked_;
  Instant asked_at_;  // when the batch under way was asked for
  std::optional<Instant> pause_until_;
  Status shortfall_;  // something could not be had, the rest was
  Status source_status_;
  SyncProgress progress_;
  Status status_;
  bool done_ = false;
};

}  // namespace carillon
