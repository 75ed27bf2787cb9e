#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/model/epoch_set.h"
#include "feed/services/copy/bandwidth.h"
#include "feed/services/copy/copier.h"
#include "feed/services/replication/applied_changes.h"

namespace carillon {

struct ReplicationOptions {
  std::string dc;
  Epoch since = {};
  std::optional<std::uint64_t> source_removed_at = {};  // as of CopyOptions
  std::string writer = "replication";                   // the name of its seals
  std::uint64_t bytes_per_second = 0;                   // of values; 0: no limit
};

struct ReplicationProgress {
  // The wall-clock second as of which the target has all data of the source; 0: none yet.
  std::uint64_t current_at = 0;
  Epoch complete_to = {};  // the last sealed second
  std::uint64_t pending_hours = 0;
  std::uint64_t pending_bytes = 0;  // of the values that it knows to be missing
  Status left_out;                  // why a chunk is still missing; OK: none is
  // The target's open losses, once it has again all that the source has of them.
  std::vector<BucketLoss> refilled_losses = {};
  // As AppliedChanges::until. Unlike `current_at`, it waits for changes that are not known yet.
  std::uint64_t applied_until = 0;
};

// Keeps one dc of a bucket in a target equal to that of a source. It alternates between two tasks:
//
//   new seconds   copies the seconds after those that it has sealed, four times a second
//   backlog       copies a small batch of older seconds, newest first: seconds with late commits,
//                 or else those that it must compare before it can seal further, or else hours
//                 whose tokens (digests of their commits) have changed
//
// In the target it acts as a writer of the dc. It seals up to the source's watermark once it has
// copied all those seconds, each from a listing made after the watermark had passed that second.
// Design: docs/design/0023-copier.md.
//
// It uses only `source`, `target`, and `clock` for I/O and time, so the simulator can run it.
// Threads: one caller at a time.
class Replicator {
 public:
  static constexpr Duration kNewSecondsEvery = std::chrono::milliseconds(250);
  static constexpr Duration kChangesEvery = std::chrono::seconds(1);
  static constexpr Duration kTokensEvery = std::chrono::seconds(10);
  static constexpr Duration kRepeatSealEvery = std::chrono::seconds(20);
  // Seconds up to this age are copied first, as new seconds. Older ones belong to the backlog.
  static constexpr std::uint64_t kNewSeconds = 10;

  // `source`, `target`, and `clock` outlive the replicator.
  Replicator(CopySide* source, CopySide* target, const Clock* clock, ReplicationOptions options);

  // Works for about a second at most, and returns how long to wait before the next call. After an
  // error, call it again. The errors are those of Copier.
  StatusOr<Duration> Step();
  // Seals in the target the seconds that are now completely copied. While the source has live
  // writers, it also repeats its last seal from time to time, so that the replicator stays a live
  // writer in the target and holds back the dc's watermark. When the source has none and all is
  // copied, it leaves until the source has one again.
  // Call it after each Step, also after a failed one. It sends no request to the source.
  Status Seal();

  ReplicationProgress progress() const;
  const CopyTotals& totals() const { return copier_.totals(); }

 private:
  // The progress of copying one range of seconds, which is listed and compared a page at a time.
  // The replicator has one for the newest seconds, and one for the older ones.
  struct Lane {
    EpochRange rest = {};  // not compared yet
    std::optional<PendingCopy> plan = {};
    std::optional<Epoch> mark = {};               // the source's watermark before `plan` was listed
    std::optional<HourSchedule::Task> task = {};  // if the range is its hour
    bool is_whole = true;
    bool has_copied = false;

    bool is_idle() const { return !plan && rest.first >= rest.limit; }
  };

  Status ReadTargetMark();
  Status ReadTokens();
  Status ReadChanges();
  Status CopyNewSeconds();
  // Copies one small batch of the backlog: the older seconds that the target may still lack. False:
  // there are none.
  StatusOr<bool> CopyBacklog();
  void ChooseBacklog();
  void DropFutureMark(const Lane& lane);
  Status Advance(Lane* lane);
  Status ApplySlice(PendingCopy* plan);
  // The target is known to have all of the source's data for the seconds before this one.
  Epoch VerifiedLimit() const;
  // The seconds that are more than kNewSeconds old and complete in the source, but not yet known to
  // be equal in the target. The replicator cannot seal them there until it has compared them.
  EpochSet Unverified() const;
  bool IsCurrent() const;
  std::uint64_t NowSeconds() const { return WallSeconds(clock_->WallNow()); }

  CopySide* const source_;
  CopySide* const target_;
  const Clock* const clock_;
  const ReplicationOptions options_;
  Copier copier_;
  HourSchedule hours_;
  AppliedChanges applied_;
  Bandwidth bandwidth_;
  std::uint64_t slice_bytes_;

  bool is_holding_ = true;  // by its last seal; an earlier process may have left its writer live

  std::optional<Epoch> source_mark_;
  bool is_source_idle_ = false;
  std::optional<Epoch> target_mark_;  // as last read; 0: it has none
  EpochSet verified_;                 // the target has all that the watermark promises of them
  EpochSet late_;                     // changed at the source, and not compared since
  EpochSet resting_;                  // a chunk was left out: not before the next tokens
  std::string cursor_;                // of the source's changes
  Lane new_;
  Lane backlog_;
  std::uint64_t new_began_ = 0;  // when `new_` began, by the wall clock
  std::uint64_t current_at_ = 0;
  Epoch sealed_;

  bool has_tokens_ = false;
  bool has_tokens_after_mark_ = false;
  bool is_backlogs_turn_ = false;
  Instant new_at_ = Instant::min();
  Instant changes_at_ = Instant::min();
  Instant tokens_at_ = Instant::min();
  Instant hours_at_ = Instant::min();  // until then, comparisons in vain have used up their time
  Instant seal_at_ = Instant::min();
};

}  // namespace carillon
