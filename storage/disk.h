#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "storage/damage_ledger.h"
#include "storage/data_directory.h"
#include "storage/hole_puncher.h"
#include "storage/index_handle.h"
#include "storage/log_stream.h"
#include "storage/reclaimer.h"
#include "storage/replay.h"
#include "storage/scrubber.h"
#include "storage/segment_table.h"
#include "storage/space_guard.h"
#include "storage/store.h"
#include "storage/synced_ends.h"

// On a function of Disk: the caller keeps the index from being replaced.
#define CARILLON_HOLDS_INDEX CARILLON_REQUIRES_SHARED(index_.mutex())

namespace carillon {

// One data directory. It appends records to the log, keeps the index in step with it, and reads by
// the index. Store (store.h) has the contracts; this is one disk's share of them.
//
// A const function changes no stored data, but it may change three parts for all threads: it opens
// files (SegmentTable), quarantines a damaged record (DamageLedger), and rebuilds a damaged index
// (IndexHandle).
//
// Threads: any; Write, Maintain, DropPartition*, SetPartitionBits, and Close wait for each other,
// and everything that looks into the index for SetPartitionBits. Expire, TallyHours, and Scrub:
// one caller at a time each.
class Disk {
 public:
  static StatusOr<std::unique_ptr<Disk>> Open(const StoreOptions& options, const std::string& path,
                                              Random* random);

  const StoreIdentity& identity() const { return directory_.identity; }
  const Uuid& directory_id() const { return directory_.directory; }
  const std::string& path() const { return directory_.path; }

  // All requests are of partitions of this disk.
  std::vector<WriteOutcome> Write(std::span<const WriteRequest> requests);
  void SetTtlChanges(std::shared_ptr<const TtlChanges> changes);
  void Maintain();
  bool Expire() { return reclaimer_.Step(); }
  bool IsMerging() const { return reclaimer_.IsMerging(); }
  bool TallyHours();
  enum class IfExpired : std::uint8_t { kRefuse, kRead };
  StatusOr<StoredChunk> ReadChunk(const ChunkRef& ref,
                                  IfExpired if_expired = IfExpired::kRefuse) const;
  std::optional<StoredChunk> ReadChunkAtOnce(const ChunkRef& ref) const;
  StatusOr<std::vector<std::optional<ChunkStat>>> StatChunks(
      const std::vector<ChunkRef>& refs) const;
  StatusOr<ManifestPage> ScanManifests(const ManifestScan& scan) const;
  StatusOr<std::vector<WriterSeal>> Seals() const;
  StatusOr<Digest> ReadDigest(PartitionId partition, const std::string& bucket,
                              std::uint64_t hour) const;
  bool HasPartition(PartitionId partition) const;
  StatusOr<std::vector<PartitionId>> HeldPartitions() const;
  StatusOr<std::vector<HourDigest>> ListDigests(PartitionId partition) const;
  StatusOr<std::map<std::string, Digest>> BucketDigests(PartitionId partition) const;
  // Here and in the drops, an empty `bucket` means all buckets.
  StatusOr<Digest> TotalDigest(PartitionId partition, const std::string& bucket) const;
  StatusOr<HourTotals> SumHours() const;
  StatusOr<std::vector<HourDigest>> ListDigestsOf(PartitionId partition, const std::string& bucket,
                                                  std::uint64_t first_hour, std::size_t most) const;
  StatusOr<StoreSizes> Measure() const;
  StatusOr<EntryPage> ListEntries(PartitionId partition, const std::string& bucket,
                                  std::uint64_t hour, const Bytes& after,
                                  std::size_t max_entries) const;
  StatusOr<ClaimPage> ListClaims(PartitionId partition, const std::string& bucket,
                                 std::uint64_t slot, const Bytes& after,
                                 std::size_t max_claims) const;
  StatusOr<std::vector<SyncEntry>> DamagedEntries(PartitionId partition,
                                                  std::size_t max_entries) const;
  StatusOr<std::vector<OpenRemoval>> OpenRemovals(std::span<const OpenRemoval> done,
                                                  std::size_t most);
  Status DropPartition(PartitionId partition, const std::string& bucket);
  Status DropValues(PartitionId partition, const std::string& bucket);
  StatusOr<bool> DropPartitionIf(PartitionId partition, const std::string& bucket,
                                 const Digest& total);
  Status SetPartitionBits(std::uint32_t bits);
  Status Scrub(std::uint64_t bytes) { return scrubber_.Scrub(bytes, appended_bytes_); }
  std::vector<Loss> Losses() const { return damage_.Losses(); }
  Status AcceptLosses();
  StoreStats stats() const;
  Status Close();

  // For the Reclaimer. A function that takes a `version` returns ABORTED, and does nothing, if the
  // index has another one or takes no changes.
  std::optional<IndexVersion> WritableVersion() const;  // nullopt: the disk takes no changes now
  // Runs `change` between two writes.
  Status ChangeIndex(const IndexVersion& version, const std::function<Status(Index*)>& change);
  // Keeps the index from being replaced while `work` runs. Writes go on.
  Status AfterFlush(const IndexVersion& version, const std::function<Status()>& work);
  Status MarkDoomed(const IndexVersion& version, SegmentEntry entry);
  Status MarkEmptied(const IndexVersion& version, SegmentEntry entry, bool has_file);
  // Writes those of `requests` whose entries still point into `from`, and returns their bytes.
  StatusOr<std::uint64_t> WriteAgain(const IndexVersion& version,
                                     std::vector<WriteRequest> requests, SegmentId from);
  bool PunchStep();  // false: no dropped chunk waits for its hole
  std::shared_ptr<const TtlChanges> ttl_changes() const;
  std::uint64_t appended_bytes() const { return appended_bytes_; }

  struct DamageQuery {
    std::uint32_t partition_bits = 0;
    std::uint64_t expired_to = 0;  // records that expire by then are not needed
    bool may_merge = false;        // false: only damage that ends without a merge is found
  };
  struct RepairedDamage {
    std::vector<QuarantineEntry> ranges;   // empty: the segment is missing
    std::optional<SegmentEntry> to_merge;  // before the damage ends
  };
  // nullopt: the segment has no damage, or records in it are still needed.
  StatusOr<std::optional<RepairedDamage>> FindRepaired(SegmentId id,
                                                       const DamageQuery& query) const;
  Status EndDamage(const IndexVersion& version, const std::vector<QuarantineEntry>& ranges);

 private:
  struct PlannedItem;   // planned_write.h
  struct PlannedWrite;  // likewise

  Disk(const StoreOptions& options, DataDirectory directory, Random* random);

  // Recovery (disk_recover.cc).
  struct KnownSegments;
  void CloseLog();
  Status LoadSegments() CARILLON_HOLDS_INDEX;
  Status LoadSegment(SegmentId id, const KnownSegments& known);
  Status LoadForgotten(const std::shared_ptr<SegmentReader>& reader);
  Status LoadLost(const SegmentEntry& entry) CARILLON_HOLDS_INDEX;
  Status LoadUnlisted(const KnownSegments& known) CARILLON_HOLDS_INDEX;
  Status Recover() CARILLON_HOLDS_INDEX;
  Status ReplayDrops(const std::vector<SegmentEntry>& segments, const CoveredPosition& covered,
                     Replayer* replayer);
  Status RecoverStream(std::uint32_t ttl_class, const std::vector<SegmentEntry>& segments,
                       const std::optional<CoveredPosition>& covered,
                       Replayer* replayer) CARILLON_HOLDS_INDEX;
  Status ReplaySegment(const SegmentEntry& entry, bool last,
                       const std::optional<CoveredPosition>& covered,
                       Replayer* replayer) CARILLON_HOLDS_INDEX;
  Status QuarantineLost(const SegmentEntry& known, SegmentReplay* replay) CARILLON_HOLDS_INDEX;
  Status QuarantineCut(const SegmentEntry& known, SegmentReplay* replay) CARILLON_HOLDS_INDEX;
  Status ResumeStream(SegmentEntry entry, const SegmentReplay& replay) CARILLON_HOLDS_INDEX;
  StatusOr<std::unique_ptr<WritableFile>> PrepareToAppend(const SegmentEntry& entry,
                                                          const SegmentReplay& replay);
  Status ReadSuspects();

  // What fails and may pass (disk_trouble.cc).
  void NoteTrouble(const Status& status);
  Status Trouble() const;
  Status Writable() const;
  void OpenAgainIfDue();
  Status TryToWrite();
  void MakeRoomForIndex();
  void FreeReservedSpace(SegmentId id);

  // Writing (disk_write.cc). `leaving`: the segment whose records the batch writes again.
  std::vector<WriteOutcome> WriteBatch(std::span<const WriteRequest> requests,
                                       std::optional<SegmentId> leaving = {}) CARILLON_HOLDS_INDEX;
  PlannedWrite Plan(std::span<const WriteRequest> requests, std::optional<SegmentId> leaving,
                    std::vector<WriteOutcome>* outcomes) const CARILLON_HOLDS_INDEX;
  bool PlanChunk(const ChunkWrite& write, std::optional<SegmentId> leaving, IndexUpdate* overlay,
                 WriteOutcome* outcome, PlannedItem* item) const;
  bool IsServed(const ChunkWrite& write, const ChunkEntry& entry) const;
  Status PlanRemovals(const CommitWrite& write, const IndexUpdate& overlay,
                      std::uint64_t* expire_at) const;
  bool PlanCommit(const CommitWrite& write, bool moves, IndexUpdate* overlay, WriteOutcome* outcome,
                  PlannedItem* item) const;
  void AppendPlanned(PlannedWrite* plan, std::vector<WriteOutcome>* outcomes);
  Status IndexPlanned(const PlannedWrite& plan,
                      std::span<const WriteRequest> requests) CARILLON_HOLDS_INDEX;
  IndexUpdate NewUpdate(IndexUpdate::Purpose purpose) const CARILLON_HOLDS_INDEX;
  Status FetchEntries(std::span<const WriteRequest> requests, IndexUpdate* overlay) const;
  void PlanOne(const WriteRequest& request, std::size_t place, IndexUpdate* overlay,
               PlannedWrite* plan, WriteOutcome* outcome) const CARILLON_HOLDS_INDEX;
  LogStream* StreamOf(std::uint32_t ttl_class);
  void HandleSyncFailure(const Status& status, SegmentId segment);
  void RegisterSegments(IndexUpdate* update);

  // Claims (disk_claims.cc).
  void PlanClaims(const ClaimsWrite& write, std::optional<SegmentId> leaving, IndexUpdate* overlay,
                  WriteOutcome* outcome, std::vector<PlannedItem>* items) const;
  static Bytes ClaimsValueOf(const ClaimsWrite& write, const PlannedItem& item);
  static RecordToAppend ClaimsRecord(const ClaimsWrite& write, const PlannedItem& item,
                                     const Rope* value);
  Status IndexClaims(const ClaimsWrite& write, const PlannedItem& item, bool look_up,
                     IndexUpdate* update) const;
  StatusOr<ClaimPage> ListTimes(const Index& index, const Bytes& from, const Bytes& limit,
                                std::size_t max_claims) const;

  // Upkeep (disk_maintain.cc).
  void CheckActiveSegments();
  Status FlushIndexIfDue() CARILLON_HOLDS_INDEX;
  void CheckSpace();
  void MaintainStreams(std::uint64_t now) CARILLON_HOLDS_INDEX;
  void KeepIndex(const Status& status);
  void SaveDamage() CARILLON_HOLDS_INDEX;

  // Beside the Reclaimer (disk_reclaim.cc).
  std::unique_lock<std::mutex> LockWrites();
  Status CheckVersion(const IndexVersion& version) const CARILLON_HOLDS_INDEX;
  bool HasChunkExpired(const ChunkRef& ref, const ChunkEntry& entry) const;
  // Whether an entry that a reader has just found is whole. Its segment may have been removed
  // since.
  bool IsHereOrJustRemoved(SegmentId segment) const;

  // The progress of followers (disk_progress.cc).
  std::uint32_t ClassWithoutTtl(const WriteRequest& request, const PlannedItem& item) const;
  // Whether a listing for other nodes leaves an entry out, because it is about to be forgotten.
  bool IsWithheld(const ParsedIndexKey& key, const ChunkEntry& entry) const;
  StatusOr<bool> IsWithheld(const Index& index, const ParsedIndexKey& key,
                            const ManifestEntry& entry) const;
  bool OffersRemovalsOf(SegmentId segment) const;

  // Sizes (disk_sizes.cc).
  StatusOr<bool> TallyPartition(PartitionId partition, const IndexVersion& version);

  // Dropping (disk_drop.cc).
  Status Drop(PartitionId partition, const std::string& bucket, bool only_values = false);
  Status DropIndexed(PartitionId partition, const std::string& bucket,
                     bool only_values) CARILLON_HOLDS_INDEX;
  Status LogDrop(const PartitionDrop& drop, std::uint32_t ttl_class);
  StatusOr<std::vector<RecordLocation>> IndexDrop(const PartitionDrop& drop,
                                                  const std::vector<std::uint32_t>& classes,
                                                  bool are_all) CARILLON_HOLDS_INDEX;

  // Listing (disk_sync.cc).
  enum class Health : std::uint8_t {
    kWhole,
    kDamaged,  // quarantined, or its segment is missing
    kGone,     // its expired segment was removed before its entries
  };
  bool NoteCutEnd(const SegmentReader& reader, const RecordLocation& location) const;
  Health HealthOf(const ChunkEntry& entry) const;
  Health HealthOf(const ManifestEntry& entry) const;
  Health HealthIn(SegmentId segment) const;
  struct EntryFilter {
    std::function<bool(const ChunkEntry&)> chunk;
    std::function<bool(const ManifestEntry&)> line;
    std::optional<std::uint64_t> expired_to = {};  // nullopt: now
  };
  EntryFilter EntriesThatAre(Health health) const;
  StatusOr<EntryPage> ListRange(const Index& index, const EntryCursor& after, const Bytes& first,
                                const Bytes& limit, std::size_t max_entries,
                                const EntryFilter& filter) const;
  StatusOr<std::vector<SyncEntry>> ListSeconds(const Index& index, PartitionId partition,
                                               const std::string& bucket,
                                               const std::vector<EpochRange>& seconds,
                                               std::size_t max_entries,
                                               const EntryFilter& filter) const;

  // The end of damage (disk_damage.cc).
  static EntryFilter EntriesIn(SegmentId segment);
  StatusOr<bool> IsNeeded(const SegmentEntry& segment, const std::vector<QuarantineEntry>& ranges,
                          const DamageQuery& query) const;
  Status ForgetEntriesOf(SegmentId id) CARILLON_HOLDS_INDEX;
  Status KeepLossesOf(PartitionId partition, const std::string& bucket) CARILLON_HOLDS_INDEX;

  bool HasFile(SegmentId id) const { return options_.files->Exists(directory_.SegmentPath(id)); }
  std::uint64_t NowSeconds() const { return WallSeconds(options_.clock->WallNow()); }

  // The parts. Each has its own lock.
  const StoreOptions options_;
  DataDirectory directory_;
  mutable SegmentTable segments_;
  SyncedEnds synced_ends_;
  SpaceGuard space_;
  mutable IndexHandle index_;
  mutable DamageLedger damage_;
  HolePuncher puncher_;
  Scrubber scrubber_;
  Reclaimer reclaimer_;

  std::mutex write_turn_mutex_;  // held while waiting for write_mutex_ (LockWrites)
  std::mutex write_mutex_;       // before the mutex of index_
  // Of the holder of both, or of the thread that replaces the index.
  LogShared log_;
  std::map<std::uint32_t, std::unique_ptr<LogStream>> streams_;  // by ttl class
  std::set<SegmentId> suspects_;  // an fsync of them failed: never appended to again
  // Of the holder of write_mutex_.
  std::uint64_t log_bytes_since_flush_ = 0;
  Instant flushed_at_;               // by FlushIndexIfDue
  std::uint64_t last_sequence_ = 0;  // at the last Maintain
  int consecutive_write_failures_ = 0;
  int open_again_in_ = 0;    // calls of Maintain
  int open_again_wait_ = 0;  // the next time; doubles
  int calm_ = 0;             // calls of Maintain without trouble

  std::uint32_t tally_at_ = 0;  // the partition that TallyHours took last

  mutable CheckedMutex mutex_;                  // no other lock is taken under it
  Status trouble_ CARILLON_GUARDED_BY(mutex_);  // no writes until the disk is reopened; OK: none
  std::map<std::string, std::uint64_t> removed_chunks_ CARILLON_GUARDED_BY(mutex_);  // by bucket
  std::shared_ptr<const TtlChanges> ttl_changes_ CARILLON_GUARDED_BY(mutex_) =
      std::make_shared<const TtlChanges>();

  std::atomic<std::uint64_t> free_then_{0};  // bytes, when the trouble was noted or last looked at
  std::atomic<bool> failed_{false};          // until a restart
  std::atomic<std::uint64_t> recovered_{0}, torn_{0}, repaired_{0}, batches_{0}, syncs_{0},
      appended_bytes_{0};
};

}  // namespace carillon
