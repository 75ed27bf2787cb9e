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
#include "feed/services/copy/side.h"

namespace carillon {

struct CopyOptions {
  EpochRange range = kEveryEpoch;
  CopyFilter filter = {};
  // When the source's bucket was last removed (GetRemovalTime), as of the setup of the copy. If it
  // is removed again later, the copier copies no more deletions. nullopt: this is not checked.
  std::optional<std::uint64_t> source_removed_at = {};
  // Set if the target is a cluster, whose lists may show a failed commit that too few replicas
  // have. For seconds from this one on, the copier makes such commits durable: it repeats each
  // commit that the target lists, unless it has seen the acknowledgement (repeat_commits.h).
  std::optional<Epoch> repeats_from = {};
  // Is called before each batch, with the bytes of its values. It may wait, print progress, or end
  // the work with an error.
  std::function<Status(std::uint64_t bytes)> before_batch = {};
  // The limit for the values of one batch, which is committed before the next one is read. It is
  // not a buffer size: the sides bound the memory.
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
  // The target has these keys with other bytes. Beyond kMaxConflicts, they are not counted.
  std::set<ChunkKey> conflicts;
  // How often a chunk could not be read, or was refused. A later pass tries it again.
  std::uint64_t left_out = 0;
  Status last_left_out;  // names the chunk and the reason
};

// The commits that the target lacks in a range.
struct PendingCopy {
  EpochRange range = {};
  std::deque<Commit> commits = {};  // not made yet
  bool is_whole = true;             // no chunk was left out so far
  bool has_repeated = false;        // the comparison has repeated commits of the target
  // The source's watermarks by dc, read before its seconds were listed. So this plan misses no
  // commit of a second up to the watermark.
  std::map<std::string, Epoch> watermarks = {};
  std::vector<std::string> idle_dcs = {};
};

// The bytes of the values that Apply copies with this `max_bytes`.
std::uint64_t BytesOfBatch(const PendingCopy& plan, std::uint64_t max_bytes);

// Whether an error of the copier means that the source's bucket is being removed, or was removed.
bool IsSourceRemoved(const Status& status);

// Copies the chunks and removals (manifest entries that mark a chunk as deleted) that a target
// lacks from a source. It compares hours by their tokens, seconds by their digests, and then single
// manifest entries (lines). It decodes only the remainders of divergence.h. It keeps no position,
// so any call may be interrupted and repeated, and two copiers may work on one target.
//
// It reaches the outside only through its sides and its clock, so the simulator runs it.
// Threads: one caller at a time. Memory: a page of lines of each side.
class Copier {
 public:
  // All three outlive it.
  Copier(CopySide* source, CopySide* target, const Clock* clock, CopyOptions options);

  // Runs one pass: calls Refresh, and then copies each hour that `schedule` says is due, newest
  // first. After an error, the hours already copied stay finished. A chunk that cannot be read or
  // is refused is skipped without an error: see totals(), and HourSchedule::CountIncomplete.
  Status RunPass(HourSchedule* schedule);

  // The steps of a pass, for callers with an order of their own.

  // Reads the properties of both buckets, and gives `schedule` their tokens: a digest for each
  // hour, which changes with every commit to that hour.
  // FAILED_PRECONDITION: the target's chunks are smaller than the source's, or a bucket is being
  // removed.
  Status Refresh(HourSchedule* schedule);
  // The seconds that are to be copied and that both sides keep, as of the last Refresh.
  EpochRange KeptRange() const;
  // Returns the commits that the target lacks at the beginning of `range`, as far as one page of
  // the source's list reaches; the result's `range` says how far. Seconds outside KeptRange are
  // taken as equal. With CopyOptions::repeats_from, it also makes sure that the manifest entries
  // which the target already lists are durable there.
  StatusOr<PendingCopy> Compare(const EpochRange& range);
  // Makes the first commits of `plan` in the target: those whose values add up to `max_bytes`, and
  // at least one. It copies dictionaries first, then the chunks' values, and then commits their
  // manifest entries. After an error, the plan still has the commits.
  Status Apply(PendingCopy* plan, std::uint64_t max_bytes);
  // Compares and applies until the end of `range`. False: a chunk was left out.
  StatusOr<bool> CopyRange(const EpochRange& range);

  // Sets CopyOptions::repeats_from to `first`, and forgets which commits the target has
  // acknowledged.
  void RepeatFrom(Epoch first);

  const CopyTotals& totals() const { return totals_; }

 private:
  struct Batch;

  Status CheckSource();
  StatusOr<std::vector<SideSecond>> ListAll(CopySide* side, EpochRange range,
                                            CopySide::Detail detail);
  Status RepeatListed(const std::vector<SideSecond>& here, const std::vector<SideSecond>& there,
                      PendingCopy* plan);
  Status AddDifferences(const EpochRange& range, const std::vector<SideSecond>& there,
                        PendingCopy* plan);
  Status CopyDictionary(const ChunkKey& chunk, std::uint32_t id, Batch* batch);
  Status MoveValues(Batch* batch);
  Status CommitBatch(Batch* batch);
  Status HandleRefusal(const ChunkKey& chunk, const Status& why, Commit* commit, Batch* batch);
  void NoteConflict(const ChunkKey& chunk);

  CopySide* const source_;
  CopySide* const target_;
  const Clock* const clock_;
  const CopyOptions options_;
  std::uint64_t kept_seconds_ = 0;  // by both sides; 0: forever
  EpochSet unacknowledged_;         // the target may list a failed commit of these seconds
  CopyTotals totals_;
};

}  // namespace carillon
