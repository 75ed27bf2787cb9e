#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <shared_mutex>
#include <string>
#include <vector>

#include "storage/data_directory.h"
#include "storage/ended_damage.h"
#include "storage/index.h"
#include "storage/log_stream.h"
#include "storage/merge_plan.h"
#include "storage/replay.h"
#include "storage/retention.h"
#include "storage/segment_keys.h"
#include "storage/segment_scanner.h"
#include "storage/segment_table.h"
#include "storage/space_guard.h"
#include "storage/space_survey.h"
#include "storage/store.h"

namespace carillon {

// One data directory: its log, its index, its segments. Store (store.h) has the contracts; this is
// one disk's share of them.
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
  // Of everything that was written before `now_seconds`.
  static Loss LossOfAll(std::uint64_t now_seconds, std::string what);

  // All requests are of partitions of this disk.
  std::vector<WriteOutcome> Write(std::span<const WriteRequest> requests);
  void SetTtlChanges(std::shared_ptr<const TtlChanges> changes);
  void Maintain();
  bool Expire();
  bool IsMerging() const;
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
  Status Scrub(std::uint64_t bytes);
  std::vector<Loss> Losses() const;
  Status AcceptLosses();
  StoreStats stats() const;
  Status Close();

 private:
  struct PlannedItem;   // planned_write.h
  struct PlannedWrite;  // likewise

  Disk(const StoreOptions& options, DataDirectory directory, Random* random);

  // Recovery (disk_recover.cc).
  struct KnownSegments;
  Status OpenParts(bool rebuild);
  Status OpenIndexAsIs();
  Status LoadSegments();
  Status LoadSegment(SegmentId id, const KnownSegments& known);
  Status LoadForgotten(const std::shared_ptr<SegmentReader>& reader);
  Status LoadLost(const SegmentEntry& entry);
  Status Recover();
  Status ReplayDrops(const std::vector<SegmentEntry>& segments, const CoveredPosition& covered,
                     Replayer* replayer);
  Status RecoverStream(std::uint32_t ttl_class, const std::vector<SegmentEntry>& segments,
                       const std::optional<CoveredPosition>& covered, Replayer* replayer);
  Status ReplaySegment(const SegmentEntry& entry, bool last,
                       const std::optional<CoveredPosition>& covered, Replayer* replayer);
  Status QuarantineLost(const SegmentEntry& known, SegmentReplay* replay);
  Status ResumeStream(SegmentEntry entry, const SegmentReplay& replay);
  StatusOr<std::unique_ptr<WritableFile>> PrepareToAppend(const SegmentEntry& entry,
                                                          const SegmentReplay& replay);
  Status LoadQuarantine();
  Status ReadSuspects();
  // Runs `read` on the index; when the index proves damaged, rebuilds it and runs `read` once more.
  template <typename Read>
  auto WithIndex(Read read) const -> decltype(read(std::declval<const Index&>()));
  Status RebuildIndex(std::uint64_t generation);
  // Shared. Lets SetPartitionBits go first: readers that overlap could keep it out for ever.
  std::shared_lock<std::shared_mutex> LockIndex() const;
  std::unique_lock<std::shared_mutex> LockIndexAlone();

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
                                       std::optional<SegmentId> leaving = {});
  PlannedWrite Plan(std::span<const WriteRequest> requests, std::optional<SegmentId> leaving,
                    std::vector<WriteOutcome>* outcomes) const;
  bool PlanChunk(const ChunkWrite& write, std::optional<SegmentId> leaving, IndexUpdate* overlay,
                 WriteOutcome* outcome, PlannedItem* item) const;
  bool IsServed(const ChunkWrite& write, const ChunkEntry& entry) const;
  Status PlanRemovals(const CommitWrite& write, const IndexUpdate& overlay,
                      std::uint64_t* expire_at) const;
  bool PlanCommit(const CommitWrite& write, bool moves, IndexUpdate* overlay, WriteOutcome* outcome,
                  PlannedItem* item) const;
  void AppendPlanned(PlannedWrite* plan, std::vector<WriteOutcome>* outcomes);
  Status IndexPlanned(const PlannedWrite& plan, std::span<const WriteRequest> requests);
  IndexUpdate NewUpdate(IndexUpdate::Purpose purpose) const;
  Status FetchEntries(std::span<const WriteRequest> requests, IndexUpdate* overlay) const;
  void PlanOne(const WriteRequest& request, std::size_t place, IndexUpdate* overlay,
               PlannedWrite* plan, WriteOutcome* outcome) const;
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
  Status FlushIndexIfDue();
  void CheckSpace();
  void MaintainStreams(std::uint64_t now);
  void KeepIndex(const Status& status);
  void PersistQuarantine();
  void PersistScrubPosition(IndexUpdate* update);
  std::uint64_t ScrubBudget(std::uint64_t bytes, const ScrubPosition& at);
  // True: `at` has passed the last sealed segment.
  StatusOr<bool> ScrubFrom(ScrubPosition* at, std::uint64_t bytes);
  std::optional<Bytes> IndexKeyOf(const ScanItem& item) const;
  bool IsKnownAsEnded(const ScanItem& item, SegmentId segment) const;
  bool IsDead(const ScanItem& item, SegmentId segment) const;
  void EraseIfRemoved(const ScanItem& item, SegmentId segment);
  void NoteDamage(QuarantineEntry entry) const;
  void NoteWhole(const RecordLocation& location) const;
  bool IsQuarantined(const RecordLocation& location) const;

  // Expiry (disk_expire.cc).
  struct Doomed {
    SegmentEntry entry;
    DropReason reason = DropReason::kExpired;
    bool forgets_progress = false;  // as in MergePlan
    bool has_file = true;
    std::shared_ptr<SegmentReader> reader = {};
    std::optional<SegmentKeyScanner> heads = {};  // while they are being read
    std::uint32_t partitions_left = 0;            // to be searched for entries that no head named
    SegmentKeys keys = {};                        // found, and still in the index
    bool is_saving = false;                       // the search for the records to save has begun
    bool is_saved = false;                        // its extended or live records are written again
    bool begun = false;                           // its entries are being removed
    // Of an early removal: a first pass finds the edges, and decides on the segment.
    enum class Stage : std::uint8_t { kFindsEdges, kGoes, kStays, kPostponed };
    Stage stage = Stage::kGoes;
    std::map<std::string, Epoch> edges = {};
    // Not empty: the segment stays. Its records, except chunks, are saved, and then this damage
    // ends.
    std::vector<QuarantineEntry> ends = {};
  };
  // Which index, and which keys: work that was begun for another is void.
  using IndexVersion = std::pair<std::uint64_t, std::uint32_t>;
  struct ExpiryRound {
    IndexVersion version;
    std::uint64_t planned_at = 0;  // seconds since 1970; 0: the clock has not settled
    std::deque<Doomed> waiting;
    std::vector<Doomed> emptied;
  };
  IndexVersion index_version() const { return {index_generation_, partition_bits_}; }
  std::unique_lock<std::mutex> LockWrites();
  Status CheckVersion(const IndexVersion& version) const;
  Status ChangeIndex(const IndexVersion& version, const std::function<Status()>& change);
  bool PlanExpiry(bool knows_time);  // false: the disk takes no changes now
  Status BeginToFindKeys(Doomed* doomed);
  std::size_t KeysPerStep(const Doomed& doomed) const;
  Status SaveStep(Doomed* doomed);
  StatusOr<bool> EmptyStep(Doomed* doomed);
  StatusOr<bool> FindKeys(Doomed* doomed);
  Status RemoveKeys(const SegmentKeys& keys, SegmentId segment);
  Status MarkDoomed(SegmentEntry entry);
  Status MarkEmptied(const Doomed& doomed);
  Status RemoveEmptied();
  bool RemoveFileOf(Doomed* doomed);
  void AbandonExpiry(const Status& status);

  // Records that outlive their segment (disk_extend.cc).
  std::shared_ptr<const TtlChanges> ttl_changes() const;
  bool HasChunkExpired(const ChunkRef& ref, const ChunkEntry& entry) const;
  Status SaveRecords(const SegmentKeys& keys, const Doomed& doomed);
  Status WriteAgain(std::vector<WriteRequest> requests, SegmentId from);
  // Whether an entry that a reader has just found is whole. Its segment may have been removed
  // since.
  bool IsHereOrJustRemoved(SegmentId segment) const;

  // Merging (disk_merge.cc).
  struct Merging {
    IndexVersion version = {};  // of the index that the rules are taken from
    std::uint32_t unmeasured_partitions = 0;
    MergeRules rules = {};
    SurveySchedule schedule = {};
    std::optional<SpaceSurvey> survey = {};  // under way
    Instant plan_at = {};                    // until then, nothing calls for a look at all segments
    Instant retry_at = {};                   // of rules.postponed
    std::uint64_t seals_checked_at = 0;
    Instant examine_at = {};      // the damaged segments
    SegmentId examine_from = {};  // in this round
    Duration examined_for = {};   // likewise
  };
  bool MergesProgress() const;
  bool MergesDeadBytes() const;
  std::uint64_t StoredBytesOfAll() const;
  std::uint64_t DiedBytesToSurvey() const;
  std::uint64_t SurelyExpiredTo() const;
  bool SurveyStep();
  void PublishWaste();
  MergePlan ChooseMerge();
  void BeginMerge(Doomed doomed);
  std::uint64_t MergeTime() const;
  std::uint32_t ClassWithoutTtl(const WriteRequest& request, const PlannedItem& item) const;
  // Whether a listing for other nodes leaves an entry out, because it is about to be forgotten.
  bool IsWithheld(const ParsedIndexKey& key, const ChunkEntry& entry) const;
  StatusOr<bool> IsWithheld(const Index& index, const ParsedIndexKey& key,
                            const ManifestEntry& entry) const;
  bool OffersRemovalsOf(SegmentId segment) const;
  bool MeasureOldProgress();
  // Adds a merge to an empty round. True: call Expire again at once.
  bool PlanMerging(bool knows_time);
  void ForgetSealsIfDue(std::uint64_t now);

  // Early removal (disk_watermark.cc).
  Status FindEdgesStep(Doomed* doomed);
  // Takes a step's keys, returns those whose records must stay, and adds the others to the edges.
  StatusOr<SegmentKeys> TakeKeptKeys(Doomed* doomed);
  Doomed::Stage ConfirmRemoval(const Doomed& doomed);

  // Sizes (disk_sizes.cc).
  StatusOr<bool> TallyPartition(PartitionId partition, const IndexVersion& version);

  // Dropping (disk_drop.cc).
  Status Drop(PartitionId partition, const std::string& bucket, bool only_values = false);
  Status DropIndexed(PartitionId partition, const std::string& bucket, bool only_values);
  Status LogDrop(const PartitionDrop& drop, std::uint32_t ttl_class);
  StatusOr<std::vector<RecordLocation>> IndexDrop(const PartitionDrop& drop,
                                                  const std::vector<std::uint32_t>& classes,
                                                  bool are_all);
  bool PunchSome();
  void PunchOut(std::vector<RecordLocation> chunks);
  void ForgetDamageOf(const PartitionDrop& drop);

  // Losses (disk_losses.cc).
  EpochRange SecondsIn(const SegmentEntry& entry) const;
  std::optional<Loss> LossIn(const QuarantineEntry& entry) const;
  std::optional<std::string> DamageOf(std::string_view record_key) const;
  Status ForgetEntriesOf(SegmentId id);

  // Listing (disk_sync.cc).
  enum class Health : std::uint8_t {
    kWhole,
    kDamaged,  // quarantined, or its segment is missing
    kGone,     // its expired segment was removed before its entries
  };
  Health HealthOf(const ChunkEntry& entry) const;
  Health HealthOf(const ManifestEntry& entry) const;
  Health HealthIn(SegmentId segment) const;
  struct EntryFilter {
    std::function<bool(const ChunkEntry&)> chunk;
    std::function<bool(const ManifestEntry&)> line;
    std::optional<std::uint64_t> expired_to = {};  // nullopt: now
  };
  EntryFilter EntriesThatAre(Health health) const;
  EpochRange SecondsOf(const SegmentEntry& entry) const;
  std::vector<EpochRange> DamagedSeconds(PartitionId partition) const;
  StatusOr<EntryPage> ListRange(const Index& index, const EntryCursor& after, const Bytes& first,
                                const Bytes& limit, std::size_t max_entries,
                                const EntryFilter& filter) const;
  StatusOr<std::vector<SyncEntry>> ListSeconds(const Index& index, PartitionId partition,
                                               const std::string& bucket,
                                               const std::vector<EpochRange>& seconds,
                                               std::size_t max_entries,
                                               const EntryFilter& filter) const;

  // The end of damage (disk_damage.cc).
  bool DamageStep();
  std::optional<SegmentId> NextDamaged(SegmentId from) const;
  Status ExamineDamage(SegmentId id);
  static EntryFilter EntriesIn(SegmentId segment);
  StatusOr<bool> IsNeeded(const SegmentEntry& segment,
                          const std::vector<QuarantineEntry>& ranges) const;
  Status EndDamage(const std::vector<QuarantineEntry>& ranges);
  void EndDamage(QuarantineEntry range, IndexUpdate* update);
  void EndDamageOfRecord(const RecordLocation& replaced, IndexUpdate* update);
  Status KeepLossesOf(PartitionId partition, const std::string& bucket);
  void PublishDamage();

  // Of index_mutex_, shared at least: keys as the index has them now.
  Bytes KeyAt(std::uint16_t position, std::string_view bucket, const ChunkKey& key) const {
    return ChunkIndexKey(PartitionAt(position, partition_bits_), bucket, key);
  }
  Bytes KeyOf(std::string_view bucket, const ChunkKey& key) const {
    return KeyAt(ChunkPosition(bucket, key), bucket, key);
  }
  std::uint64_t NowSeconds() const { return WallSeconds(options_.clock->WallNow()); }

  const StoreOptions options_;
  DataDirectory directory_;
  Random* random_;
  mutable SegmentTable segments_;  // readers open files
  LogShared log_;
  std::map<std::uint32_t, std::unique_ptr<LogStream>> streams_;  // by ttl class
  SpaceGuard space_;

  std::mutex write_turn_mutex_;            // held while waiting for write_mutex_ (LockWrites)
  std::mutex write_mutex_;                 // before index_mutex_
  mutable std::mutex turn_mutex_;          // between the two; held while the index is renumbered
  std::atomic<bool> turn_taken_{false};    // turn_mutex_ is held
  mutable std::shared_mutex index_mutex_;  // exclusive: the index is being replaced
  std::unique_ptr<Index> index_;
  std::uint64_t index_generation_ = 0;
  std::uint32_t partition_bits_ = 0;  // of the index
  // OK: index and log are open, and the index covers the log. Else why not.
  Status closed_ = Unavailable("the disk is not open yet");
  bool renumbering_ = false;  // closed_ for that: it failed half-way, and is to be finished

  mutable std::mutex quarantine_mutex_;
  mutable std::map<std::pair<SegmentId, std::uint64_t>, QuarantineEntry> quarantine_;
  mutable std::vector<QuarantineEntry> new_damage_;  // found by readers, not in the index yet
  mutable std::vector<std::pair<SegmentId, std::uint64_t>> whole_again_;  // likewise
  EndedDamage ended_;                                                     // not in quarantine_

  mutable std::mutex losses_mutex_;  // before quarantine_mutex_
  // By place: 0 of a missing segment. nullopt: damage that took no commit.
  mutable std::map<std::pair<SegmentId, std::uint64_t>, std::optional<Loss>> losses_;

  std::set<SegmentId> suspects_;  // an fsync of them failed: never appended to again
  std::uint64_t log_bytes_since_flush_ = 0;
  Instant flushed_at_;               // by FlushIndexIfDue
  std::uint64_t last_sequence_ = 0;  // at the last Maintain
  int consecutive_write_failures_ = 0;

  mutable std::mutex removed_mutex_;
  std::map<std::string, std::uint64_t> removed_chunks_;  // by bucket

  mutable std::mutex trouble_mutex_;
  Status trouble_;  // no writes until the disk has been opened again; OK: none
  std::atomic<std::uint64_t> free_then_{0};  // bytes, when it was noted or last looked at
  int open_again_in_ = 0;                    // calls of Maintain
  int open_again_wait_ = 0;                  // the next time; doubles
  int calm_ = 0;                             // calls of Maintain without trouble

  mutable std::mutex ttl_changes_mutex_;
  std::shared_ptr<const TtlChanges> ttl_changes_ = std::make_shared<const TtlChanges>();

  ExpiryRound expiry_;             // of the caller of Expire, as is unsaved_
  std::set<SegmentId> unsaved_;    // for RetentionRules, since the last plan
  std::set<SegmentId> eventless_;  // for RetentionRules
  // Of index_mutex_, or of the caller of Expire with it shared: expired segments without a file,
  // whose entries are still in the index.
  std::vector<SegmentEntry> fileless_;
  std::uint32_t tally_at_ = 0;  // the partition that was tallied last

  Merging merging_;                                // of the caller of Expire
  std::atomic<std::uint64_t> segment_to_seal_{0};  // asks Maintain to seal it, if it is open
  std::atomic<std::uint64_t> died_bytes_{0};       // since the last survey began; an estimate
  std::atomic<std::uint64_t> dead_bytes_{0}, hole_bytes_{0};  // the sums of MergeRules::waste
  std::atomic<bool> merge_pending_{true};
  mutable std::mutex just_removed_mutex_;
  std::deque<SegmentId> just_removed_;  // the last segments that were emptied, newest first
  mutable std::mutex merge_clock_mutex_;
  MergeClock merge_clock_;

  mutable std::mutex unpunched_mutex_;
  std::deque<RecordLocation> unpunched_;       // dropped and removed chunks
  std::atomic<bool> punch_has_failed_{false};  // the last time; the scrub then asks for none

  mutable std::mutex scrub_mutex_;
  ScrubPosition scrub_at_;
  std::set<SegmentId> with_dead_chunks_;           // by the last survey
  ScrubPosition scrub_saved_;                      // in the index
  std::uint64_t scrub_appended_ = 0;               // appended_bytes_ at the last Scrub
  std::optional<ScrubPosition> scrub_resting_at_;  // set between rounds: what is newer is read
  std::uint64_t scrub_round_left_ = 0;             // of scrub_round_bytes; at 0 there is no rest
  std::uint64_t scrubbed_at_ = 0;                  // when the last round ended; 0: none has
  std::uint64_t scrubbed_at_saved_ = 0;            // in the index

  std::atomic<bool> failed_{false};  // until a restart
  std::atomic<bool> open_{false};    // index and log; for those that must not wait for index_mutex_
  std::atomic<std::uint64_t> recovered_{0}, torn_{0}, rebuilds_{0}, expired_{0}, for_space_{0},
      repaired_{0}, batches_{0}, syncs_{0}, appended_bytes_{0}, punched_bytes_{0}, merged_{0},
      merged_bytes_{0};
};

template <typename Read>
auto Disk::WithIndex(Read read) const -> decltype(read(std::declval<const Index&>())) {
  std::uint64_t generation = 0;
  {
    const std::shared_lock lock = LockIndex();
    RETURN_IF_ERROR(closed_);
    generation = index_generation_;
    auto result = read(*index_);
    if (result.status().code() != StatusCode::kDataLoss) return result;
  }
  // Only the index itself says DATA_LOSS here. It is derived: make it anew and ask again.
  RETURN_IF_ERROR(const_cast<Disk*>(this)->RebuildIndex(generation));
  const std::shared_lock lock = LockIndex();
  RETURN_IF_ERROR(closed_);
  return read(*index_);
}

}  // namespace carillon
