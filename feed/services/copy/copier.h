#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/model/epoch_set.h"
#include "base/time/clock.h"
#include "feed/services/copy/hour_schedule.h"
#include "feed/services/copy/rival_chunks.h"
#include "feed/services/copy/side.h"

namespace carillon {

struct CopyOptions {
  EpochRange range = kEveryEpoch;
  CopyFilter filter = {};
  // When the source's bucket was last removed (GetRemovalTime), as of the setup of the copy. If it
  // is removed again later, the copier copies no more deletions. nullopt: this is not checked.
  std::optional<std::uint64_t> source_removed_at = {};
  // Set if the target is a cluster. A cluster can list the chunks of a commit that failed and that
  // too few replicas have. For seconds from this one on, the copier therefore commits again what
  // the target lists, unless the target has acknowledged that commit to it (repeat_commits.h).
  std::optional<Epoch> repeats_from = {};
  // Is called before each batch of chunks is copied, with their compressed size. It may wait, print
  // progress, or end the copy with an error.
  std::function<Status(std::uint64_t bytes)> before_batch = {};
  // The most compressed bytes of chunks to copy in one batch. A batch is committed in the target
  // before the next one is read. It is not a buffer size: each CopySide bounds its own memory.
  std::uint64_t batch_bytes = std::uint64_t{256} << 20;
};

// Totals since the copier was created.
struct CopyTotals {
  static constexpr std::size_t kMaxConflicts = 10'000;

  std::uint64_t compared_hours = 0;  // by RunPass
  std::uint64_t chunks = 0;          // committed at the target
  std::uint64_t events = 0;
  std::uint64_t value_bytes = 0;
  std::uint64_t removals = 0;
  // The keys of chunks whose content differs between the source and the target. At most
  // kMaxConflicts keys are recorded.
  std::set<ChunkKey> conflicts;
  // How often a chunk was skipped because the source could not read it or the target refused it. A
  // later pass tries the chunk again.
  std::uint64_t left_out = 0;
  Status last_left_out;  // names the chunk and the reason
  // How often a chunk was passed because the source has lost it and the target lacks it. That
  // leaves its hour finished: the hour's token changes if the chunk returns.
  std::uint64_t lost = 0;
  ChunkKey last_lost;
  // How often a progress document was skipped because the source could not read its newest version.
  std::uint64_t lost_progress = 0;
  ChunkKey last_lost_progress;
};

// The result of Copier::Compare: the commits that the source has in `range` and the target lacks.
struct PendingCopy {
  EpochRange range = {};
  std::deque<Commit> commits = {};  // not made yet
  bool is_whole = true;             // no chunk was left out, or hidden by the source's clock
  bool has_repeated = false;        // the comparison has repeated commits of the target
  // The source's watermark for each dc, read before the source's seconds were listed. So the
  // comparison has seen every commit in `range` that the watermark covers.
  std::map<std::string, Epoch> watermarks = {};
  std::vector<std::string> idle_dcs = {};
  // How often a second was compared again, because the source had replaced a listed chunk.
  std::map<Epoch, int> comparisons_again = {};
};

// The compressed size of the chunks that the next Copier::Apply(plan, max_bytes) would copy.
std::uint64_t BytesOfBatch(const PendingCopy& plan, std::uint64_t max_bytes);

// Whether an error of the copier means that the source's bucket is being removed, or was removed.
bool IsSourceRemoved(const Status& status);

// Copies the chunks and removals (manifest entries that mark a chunk as deleted) that a target
// lacks from a source. It compares the digests of hours (tokens), then the digests of seconds, and
// then single manifest entries. It decompresses a chunk only if both clusters may have deleted
// events from it independently (divergence.h), or have different bytes under its key
// (rival_chunks.h). It keeps no position, so any call may be interrupted
// and repeated, and two copiers may work on one target.
//
// It puts back the chunks that the target has lost, and passes those that the source has lost.
//
// All its I/O and time come from `source`, `target`, and `clock`, so the simulator can run it.
// Threads: one caller at a time. Memory: one page of the source's listing, and one of the target's.
class Copier {
 public:
  // All three outlive it.
  Copier(CopySide* source, CopySide* target, const Clock* clock, CopyOptions options);

  // Runs one pass: calls Refresh, and then copies each hour that `schedule` says is due, newest
  // first. After an error, the hours already copied stay finished. A chunk that cannot be read or
  // is refused is skipped without an error: see totals(), and HourSchedule::CountIncomplete.
  // Of the current hour, it compares only the seconds that have changed since the last pass, if the
  // source can name them and the target has lost nothing (CopySide::IsHourIntact).
  Status RunPass(HourSchedule* schedule);

  // RunPass is made of the methods below. They are public for callers that decide for themselves
  // which seconds to copy when.

  // Reads the properties of the source's and the target's bucket, and gives `schedule` a digest for
  // each hour of both, which changes with every commit to that hour.
  // FAILED_PRECONDITION: the target's max_chunk_bytes is less than the source's, or a bucket is
  // being removed.
  Status Refresh(HourSchedule* schedule);
  // The seconds that are to be copied and that both sides keep, as of the last Refresh.
  EpochRange KeptRange() const;
  // Returns the commits that the target lacks at the beginning of `range`. It compares only the
  // seconds in the first page of the source's listing; the result's `range` says where they end. It
  // skips seconds outside KeptRange. With CopyOptions::repeats_from, it also commits again the
  // manifest entries that the target already lists, so that they are durable there.
  StatusOr<PendingCopy> Compare(const EpochRange& range);
  // Makes the first commits of `plan` in the target, and removes them from `plan`: as many as have
  // at most `max_bytes` of chunks together, but at least one. It copies dictionaries first, then
  // the chunks, and then commits their manifest entries. If the source has removed a chunk since
  // the list, `plan` gets new commits for that second. After an error, `plan` still has the
  // commits.
  Status Apply(PendingCopy* plan, std::uint64_t max_bytes);
  // Copies everything that the target lacks in `range`, by calling Compare and Apply repeatedly.
  // False: a chunk could not be copied, and was skipped.
  StatusOr<bool> CopyRange(const EpochRange& range);

  // Makes the copier assume that any commit which the target lists, of the second `first` or later,
  // may be on too few replicas, even one that the target has acknowledged. Compare then commits
  // those again. Replaces the second given in CopyOptions::repeats_from.
  void RepeatFrom(Epoch first);

  const CopyTotals& totals() const { return totals_; }
  // The target's open losses, as of the last Refresh. When they change, every hour is due again.
  const std::vector<BucketLoss>& target_losses() const { return target_losses_; }

 private:
  struct Batch;
  // The target got every commit to `hour` that precedes `cursor` in the source's changes.
  struct CopiedUpTo {
    std::uint64_t hour = 0;
    std::string cursor;
  };

  // False: a chunk could not be copied, and was skipped.
  StatusOr<bool> CopyHour(const HourSchedule::Task& task, const std::vector<EpochRange>& ranges);
  StatusOr<bool> CopyCurrentHour(const HourSchedule::Task& task);
  void RepeatLosses();
  Status CheckSource();
  StatusOr<bool> SourceHides(Epoch kept);
  StatusOr<std::vector<SideSecond>> ListAll(CopySide* side, EpochRange range,
                                            CopySide::Detail detail);
  Status RepeatListed(const std::vector<SideSecond>& here, std::vector<SideSecond>* there,
                      PendingCopy* plan);
  Status AddDifferences(const EpochRange& range, const std::vector<SideSecond>& there,
                        PendingCopy* plan);
  Status CopyDictionary(const ChunkKey& chunk, std::uint32_t id, Batch* batch);
  Status MoveValues(Batch* batch);
  Status NoteIfNewestVersion(const ChunkKey& unreadable);
  Status CommitBatch(Batch* batch);
  Status HandleRefusal(const ChunkKey& chunk, const Status& why, Commit* commit, Batch* batch);
  void NoteConflict(const ChunkKey& chunk);

  CopySide* const source_;
  CopySide* const target_;
  const Clock* const clock_;
  const CopyOptions options_;
  std::uint64_t source_ttl_ = 0;  // as of the last Refresh
  std::uint64_t target_ttl_ = 0;
  std::vector<BucketLoss> target_losses_;
  EpochSet unacknowledged_;  // the target may list a failed commit of these seconds
  std::optional<CopiedUpTo> copied_up_to_;
  SourceKeys source_keys_;
  CopyTotals totals_;
};

}  // namespace carillon
