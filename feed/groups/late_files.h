#pragma once

#include <cstdint>
#include <map>

#include "base/model/epoch_set.h"
#include "base/time/clock.h"
#include "feed/groups/window.h"

namespace carillon {

// Delays the late events of an export, so that they end up in few files. After a time window gets a
// file of late events, its next such file waits for 4 s. Each further pause is four times as long,
// up to the window's length. Deletions never wait, and a pause ends before the events expire.
//
// The pauses are only in memory: a node that takes over the export handles the waiting windows at
// once. Pure. One caller at a time.
class LateFiles {
 public:
  struct Change {
    EpochRange seconds;  // of the window
    const GroupWindow* before = nullptr;
    const GroupWindow* after = nullptr;
    std::uint64_t ttl_seconds = 0;  // of the bucket
  };
  // Whether `change`, which may add files of late events to a time window, must wait for the
  // window's pause to end. If not, the caller applies it. `second` is `now` as Unix time.
  bool Postpone(const Change& change, Instant now, std::uint64_t second);
  // Adds to `pending` the seconds of each time window whose late events Postpone has held back, and
  // whose delay is over by `now`.
  void Resume(Instant now, EpochSet* pending);

  // Returns the time until the next time window whose late events Postpone has held back may be
  // exported. Duration::max(): nothing is held back.
  Duration UntilDue(Instant now) const;
  bool HasWaitingIn(const EpochRange& range) const { return waiting_.Overlaps(range); }

 private:
  struct Pause {
    EpochRange seconds;
    Instant until;
  };
  std::map<Epoch, Pause> pauses_;  // by the first second of their windows
  EpochSet waiting_;
};

}  // namespace carillon
