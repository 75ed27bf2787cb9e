#pragma once

#include <algorithm>

#include "base/time/clock.h"

namespace carillon {

// Distinguishes a node that hangs from one that is busy with its share of a query. While the share
// runs, the node gets probes, and replies whether it computes or waits for a disk. It counts as
// silent while a reply is overdue, and as stalled once it has mostly waited for some time.
//
// Other replicas redo the share of such a node, so the longer a share has run, the more a false
// alarm costs. Both the pause between probes and their timeout therefore grow with that time. Pure.
// One caller at a time.
class SilenceWatch {
 public:
  static constexpr Duration kFirstPause = std::chrono::milliseconds(100);
  static constexpr Duration kFirstPatience = std::chrono::milliseconds(150);
  static constexpr Duration kFirstStall = std::chrono::seconds(1);
  static constexpr Duration kMaxGrowth = std::chrono::seconds(2);

  explicit SilenceWatch(Instant began) : began_(began), due_(began + kFirstPause) {}

  // True: the caller must send a probe now.
  bool StartProbe(Instant now) {
    if (is_probing_ || now < due_) return false;
    is_probing_ = true;
    due_ = now + kFirstPatience + GrowthAt(now);
    return true;
  }
  // A reply stands for one pause, however late it is, so that a suspension is no stall.
  void HandleProbeReply(Instant now, bool waits_for_disk = false) {
    const Duration pause = kFirstPause + GrowthAt(now);
    waited_ = std::clamp(waited_ + (waits_for_disk ? pause : -pause / 2), Duration::zero(),
                         2 * (kFirstStall + kMaxGrowth));
    is_probing_ = false;
    due_ = now + pause;
  }
  bool IsSilent(Instant now) const { return is_probing_ && now >= due_; }
  bool IsStalled(Instant now) const { return waited_ >= kFirstStall + GrowthAt(now); }
  bool HasWaitedLately() const { return waited_ > Duration::zero(); }

 private:
  Duration GrowthAt(Instant now) const { return std::min((now - began_) / 4, kMaxGrowth); }

  Instant began_;
  Instant due_;        // of the next probe, or of the reply to the running one
  Duration waited_{};  // for the disk, less half of the time in which it computed
  bool is_probing_ = false;
};

}  // namespace carillon
