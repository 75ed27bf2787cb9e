#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <set>

#include "base/model/epoch_set.h"
#include "feed/tail_position.h"

namespace carillon {

// Decides how a change of a second reaches a reader that has got the second, and remembers no keys.
// New chunks come as late events. The second comes whole again if events were deleted from it, or
// if an earlier stream may have sent the new chunks.
//
// Pure. One caller at a time.
class SentSeconds {
 public:
  // `earlier`: the seconds that other streams have sent. `newest`: as in their last cursor.
  SentSeconds(const EpochRange& earlier, TailPosition::Digests newest);

  struct Listed {
    Epoch epoch;
    std::uint64_t digest = 0;  // of all its chunks and removals
    bool is_sent = false;      // the reader has got this second
    // Whether it has any that this stream has not seen.
    bool has_new_chunks = false;
    bool has_new_removals = false;
    bool is_fully_known = false;  // this stream has seen all its other chunks
  };
  enum class Send : std::uint8_t {
    kNew,      // only the chunks that are new to this stream, if any
    kWhole,    // all its chunks
    kNothing,  // the reader has all its chunks
  };
  Send Decide(const Listed& second);

  // One of these follows each kWhole, and each kNew with chunks.
  void HandleSent(Epoch epoch, bool is_partial);
  void HandleDropped(Epoch epoch);

  // Whether a change of a second that the reader has got still waits for one of these.
  bool has_unsent_changes() const { return !unsent_.empty(); }

  // Of the last few seconds that were sent. The change log may name their chunks once more.
  const TailPosition::Digests& newest() const { return newest_; }

 private:
  const EpochRange earlier_;
  EpochSet known_again_;           // of `earlier_`: this stream knows what the reader has
  std::set<Epoch> owed_;           // dropped after the decision to send them
  TailPosition::Digests decided_;  // and not yet sent
  std::set<Epoch> unsent_;
  TailPosition::Digests newest_;
  std::deque<Epoch> order_;  // in which those were sent
};

}  // namespace carillon
