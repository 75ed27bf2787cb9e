#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "storage/checked_mutex.h"
#include "storage/damage_ledger.h"
#include "storage/data_directory.h"
#include "storage/hole_puncher.h"
#include "storage/index_handle.h"
#include "storage/merge_plan.h"
#include "storage/retention.h"
#include "storage/scrubber.h"
#include "storage/segment_keys.h"
#include "storage/segment_table.h"
#include "storage/space_guard.h"
#include "storage/space_survey.h"
#include "storage/store.h"
#include "storage/synced_ends.h"

namespace carillon {

class Disk;

// Gives the space of a disk's segments back: it removes the expired ones, merges those with dead
// bytes, and removes the oldest ones early for `watermark_free`. It works in *rounds*. A round is
// planned by retention.h or merge_plan.h, and takes each of its segments through the steps of
// RemovalStep. Each step may be the last before a crash. It changes the log and the index only
// through Disk, and holds the lock of the writes only for those changes.
//
// Threads: Step and IsMerging have one caller at a time. The other functions are for any thread,
// and never wait for a step.
class Reclaimer {
 public:
  // All of them outlive the Reclaimer.
  struct Parts {
    Disk* disk = nullptr;
    const StoreOptions* options = nullptr;
    const DataDirectory* directory = nullptr;
    SegmentTable* segments = nullptr;
    SpaceGuard* space = nullptr;
    SyncedEnds* synced_ends = nullptr;
    IndexHandle* index = nullptr;
    const DamageLedger* damage = nullptr;
    const HolePuncher* puncher = nullptr;
    Scrubber* scrubber = nullptr;
  };
  explicit Reclaimer(const Parts& parts);

  // As Store::Expire and Store::IsMerging.
  bool Step();
  bool IsMerging() const;

  // Records of about so many bytes were dropped, removed, or replaced.
  void NoteDied(std::uint64_t bytes) { died_bytes_ += bytes; }
  // An expired segment has no file, but entries in the index.
  void NoteFileless(const SegmentEntry& entry);
  // The index is being opened again, and will report those segments anew.
  void ForgetFileless();

  // The open segment that is to be merged, and must be sealed first. 0: none.
  SegmentId segment_to_seal() const { return SegmentId(segment_to_seal_.load()); }
  // Whether `segment` is among the last ones that were emptied. A reader may still hold an entry.
  bool WasJustRemoved(SegmentId segment) const;
  // The time of the MergeClock.
  std::uint64_t MergeTime() const;
  // Fills in the numbers of removed segments, merges, and dead bytes, and the disk's DiskUse.
  void AddStats(StoreStats* stats) const;

 private:
  // In their order. A segment skips the steps that it does not need.
  enum class RemovalStep : std::uint8_t {
    kFindEdges,      // of an early removal: finds the edge of each bucket, and announces it
    kSave,           // writes the records again that outlive the segment
    kEndDamage,      // ends Removal::damage instead of the following steps
    kMark,           // the index marks the segment (IsDoomed), so that a start goes on with it
    kRemoveEntries,  // a few hundred at a time, with their digests; then it is marked IsEmptied
    kRemoveFile,     // the index is flushed, the file is removed, and the index forgets the segment
    kStay,           // the segment is not removed
    kPostpone,       // neither are the further early removals of the round
  };
  // One pass over the keys of a segment.
  struct KeySearch {
    bool has_begun = false;
    std::shared_ptr<SegmentReader> reader = {};
    std::optional<SegmentKeyScanner> heads = {};  // while they are being read
    std::uint32_t partitions_left = 0;            // to be searched for entries that no head named
    SegmentKeys keys = {};                        // found, and not yet taken
  };
  struct Removal {
    SegmentEntry entry;
    DropReason reason = DropReason::kExpired;
    RemovalStep step = RemovalStep::kSave;
    bool forgets_progress = false;  // as in MergePlan
    bool has_file = true;
    std::vector<QuarantineEntry> damage = {};  // not empty: only commits and claims are saved
    KeySearch search = {};                     // of the step
    std::map<std::string, Epoch> edges = {};   // of an early removal
    bool keeps_records = false;                // likewise: some must be saved
  };
  struct Round {
    IndexVersion version;
    std::uint64_t planned_at = 0;  // seconds since 1970; 0: the clock has not settled
    std::deque<Removal> waiting;
    std::vector<Removal> emptied;  // at kRemoveFile
  };
  // What the last survey has seen. It is repeated when this has changed on a disk that is low.
  struct Surveyed {
    Instant at = {};
    std::uint64_t written_bytes = 0;  // by others than merges
    TtlChanges ttl_changes = {};
  };
  struct Merging {
    IndexVersion version = {};  // of the index that the rules are taken from
    std::uint32_t unmeasured_partitions = 0;
    MergeRules rules = {};
    SurveySchedule schedule = {};
    std::optional<SpaceSurvey> survey = {};  // under way
    Surveyed surveyed = {};
    bool knows_waste = false;         // a survey has ended, and none for new deaths is under way
    bool has_new_waste = false;       // a survey has ended since the disk fell below its watermark
    Instant plan_at = {};             // until then, nothing calls for a look at all segments
    Instant period_end = {};          // of the kCopyPeriod
    std::uint64_t copied_before = 0;  // merged_bytes_ when that period began
    Instant retry_at = {};            // of rules.postponed
    Instant examine_at = {};          // the damaged segments
    SegmentId examine_from = {};      // in this round
    Duration examined_for = {};       // likewise
  };

  // The steps (reclaimer.cc).
  bool PlanRound();
  void PlanRemovals(const DiskSpace& space, double watermark_free);
  Status AdvanceFirst();
  Status TakeStep(Removal* removal);
  Status BeginSearch(Removal* removal);
  StatusOr<bool> FindKeys(Removal* removal);
  Status SaveStep(Removal* removal);
  Status RemoveEntriesStep(Removal* removal);
  Status RemoveKeys(const SegmentKeys& keys, SegmentId segment);
  Status RemoveEmptied();
  bool RemoveFileOf(Removal* removal);
  void AbandonRound(const Status& status);

  // Saving (reclaimer_save.cc).
  Status SaveRecords(const SegmentKeys& keys, const Removal& removal);
  Status WriteAgain(std::vector<WriteRequest> requests, SegmentId from);

  // Early removal (reclaimer_early.cc).
  bool MayRemoveEarly(const DiskSpace& space);
  Status FindEdgesStep(Removal* removal);
  // Takes a step's keys, returns those whose records must stay, and adds the others to the edges.
  StatusOr<SegmentKeys> TakeKeptKeys(Removal* removal);
  RemovalStep ConfirmRemoval(const Removal& removal);

  // Choosing merges (reclaimer_merge.cc).
  void UpdateMergeRules(const DiskSpace& space, bool knows_time);
  // Adds a merge to an empty round, or prepares the choice. True: call Step again at once.
  bool PlanMerging(const DiskSpace& space, bool is_urgent);
  MergePlan ChooseMerge(const DiskSpace& space);
  MergePlan LookForMerge(const DiskSpace& space);
  void BeginMerge(Removal removal);
  bool MeasureOldProgress();
  bool DamageStep();
  Status ExamineDamage(SegmentId id);
  bool SurveyStep();
  bool IsSurveyOutdated() const;
  void PublishWaste();
  void ForgetSealsIfDue();
  std::uint64_t StoredBytesOfAll() const;
  std::uint64_t DiedBytesToSurvey() const;
  std::uint64_t SurelyExpiredTo() const;

  std::uint64_t NowSeconds() const { return WallSeconds(options_->clock->WallNow()); }

  Disk* const disk_;
  const StoreOptions* const options_;
  const DataDirectory* const directory_;
  SegmentTable* const segments_;
  SpaceGuard* const space_;
  SyncedEnds* const synced_ends_;
  IndexHandle* const index_;
  const DamageLedger* const damage_;
  const HolePuncher* const puncher_;
  Scrubber* const scrubber_;
  const bool frees_holes_;  // the file system does

  // Of the caller of Step.
  Round round_;
  Merging merging_;
  std::set<SegmentId> unsaved_;    // for RetentionRules, since the last plan
  std::set<SegmentId> eventless_;  // for RetentionRules
  std::optional<Instant> nearly_full_since_;
  std::uint64_t seals_checked_at_ = 0;

  mutable CheckedMutex mutex_;  // no other lock is taken under it
  std::vector<SegmentEntry> fileless_ CARILLON_GUARDED_BY(mutex_);
  std::deque<SegmentId> just_removed_ CARILLON_GUARDED_BY(mutex_);  // newest first
  MergeClock merge_clock_ CARILLON_GUARDED_BY(mutex_);
  std::map<std::string, DiskUse::OfBucket> buckets_ CARILLON_GUARDED_BY(mutex_);  // last survey

  std::atomic<std::uint64_t> segment_to_seal_{0};
  std::atomic<std::uint64_t> died_bytes_{0};                  // since the last survey began
  std::atomic<std::uint64_t> dead_bytes_{0}, hole_bytes_{0};  // the sums of MergeRules::waste
  std::atomic<bool> merge_pending_{true};
  std::atomic<bool> is_short_{false};  // of space: MergeRules::room_percent is below 100
  std::atomic<bool> is_low_{false};    // it would be so without a watermark, too
  std::atomic<std::uint64_t> expired_{0}, for_space_{0}, merged_{0}, merged_bytes_{0};
};

}  // namespace carillon
