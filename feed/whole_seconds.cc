#include "feed/whole_seconds.h"

#include "base/chunk/chunk_codec.h"
#include "query/events/event_lines.h"

namespace carillon {

void WholeSeconds::Add(Epoch epoch, ByteSpan events) {
  ForEachEvent(events, [&](std::string_view event) {
    std::string& collected = seconds_[epoch].events;
    if (!collected.empty()) collected += ',';
    AppendCheckedEvent(event, &document_, &collected);
    return true;
  });
}

std::string WholeSeconds::TakeLate() {
  return TakeMarked({}, /*is_late=*/true);
}

std::string WholeSeconds::Take(const TailMark& mark) {
  seconds_.try_emplace(mark.epoch);
  unmarked_ = Epoch(mark.epoch.value() + 1);
  return TakeMarked(mark, /*is_late=*/false);
}

std::string WholeSeconds::TakeMarked(const TailMark& mark, bool is_late) {
  std::string lines;
  for (auto at = seconds_.begin(); at != seconds_.end() && at->first < unmarked_;
       at = seconds_.erase(at)) {
    TailMark flags = mark;
    flags.is_partial = mark.is_partial || at->second.is_partial;
    JsonWriter json;
    json.BeginObject().Field("second", at->first.value());
    if (is_late) json.Key("late").Bool(true);
    AddFlags(flags, &json);
    lines += json.Key("events").BeginArray().TakePart();
    lines += at->second.events;
    lines += "]}\n";
  }
  return lines;
}

}  // namespace carillon
