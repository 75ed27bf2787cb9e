#pragma once

#include <algorithm>

#include "base/time/clock.h"

namespace carillon {

// Distinguishes a node that hangs from one that is busy with its share of a query. While the share
// runs, the node gets probes, which it answers without doing any work. It counts as silent while
// the reply to a probe is overdue.
//
// Other replicas redo the share of a silent node, so the longer a share has run, the more a false
// alarm costs. Both the pause between probes and their timeout therefore grow with that time. Pure.
// One caller at a time.
class SilenceWatch {
 public:
  static constexpr Duration kFirstPause = std::chrono::milliseconds(100);
  static constexpr Duration kFirstPatience = std::chrono::milliseconds(150);
  static constexpr Duration kMaxGrowth = std::chrono::seconds(2);

  explicit SilenceWatch(Instant began) : began_(began), due_(began + kFirstPause) {}

  // True: the caller must send a probe now.
  bool StartProbe(Instant now) {
    if (is_probing_ || now < due_) return false;
    is_probing_ = true;
    due_ = now + kFirstPatience + GrowthAt(now);
    return true;
  }
  void HandleProbeReply(Instant now) {
    is_probing_ = false;
    due_ = now + kFirstPause + GrowthAt(now);
  }
  bool IsSilent(Instant now) const { return is_probing_ && now >= due_; }

 private:
  Duration GrowthAt(Instant now) const { return std::min((now - began_) / 4, kMaxGrowth); }

  Instant began_;
  Instant due_;  // of the next probe, or of the reply to the running one
  bool is_probing_ = false;
};

}  // namespace carillon
