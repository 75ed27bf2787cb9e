#pragma once

#include <map>
#include <string>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/ingest/json_document.h"
#include "feed/tail_marks.h"

namespace carillon {

// Collects the events of a tail by second, and formats each second as one line:
// {"second":E,"events":[...]}, with "late" and the flags of its mark (AddFlags). Pure. One caller
// at a time. Memory: the events that have been added and not taken.
class WholeSeconds {
 public:
  // The events of seconds before `first` are late.
  explicit WholeSeconds(Epoch first) : unmarked_(first) {}

  // `events`: the lines of a chunk of this second.
  void Add(Epoch epoch, ByteSpan events);
  // A chunk of this second cannot be read.
  void AddUnreadable(Epoch epoch) { seconds_[epoch].is_partial = true; }

  // Returns the lines of the seconds that got events after their mark.
  std::string TakeLate();
  // Returns the lines of the seconds up to the mark. Of those without events, it has only the
  // mark's own. Requires: TakeLate was called since the last Add.
  std::string Take(const TailMark& mark);

 private:
  struct Collected {
    std::string events;  // separated by commas
    bool is_partial = false;
  };
  std::string TakeMarked(const TailMark& mark, bool is_late);

  Epoch unmarked_;
  std::map<Epoch, Collected> seconds_;
  JsonDocument document_;
};

}  // namespace carillon
