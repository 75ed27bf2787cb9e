#include "tools/load/loader.h"

#include <algorithm>

#include "base/chunk/chunk_codec.h"
#include "tools/load/time_text.h"

namespace carillon {
namespace {

constexpr std::uint64_t kEventsBetweenProgress = 1024;

StatusOr<Epoch> Shifted(Epoch epoch, std::int64_t seconds) {
  const std::int64_t moved = static_cast<std::int64_t>(epoch.value()) + seconds;
  if (moved < 0 || moved > static_cast<std::int64_t>(kMaxEpoch)) {
    return InvalidArgument("the event time {} moved by {} s is out of range (--shift-to)",
                           FormatTime(epoch), seconds);
  }
  return Epoch{static_cast<std::uint64_t>(moved)};
}

// OK: `event` may be stored; its place has been shifted.
Status Admit(const LoadRules& rules, InputEvent* event) {
  RETURN_IF_ERROR(event->problem);
  ASSIGN_OR_RETURN(event->place.epoch, Shifted(event->place.epoch, rules.shift_seconds));
  const Epoch epoch = event->place.epoch;
  if (epoch < rules.oldest) {
    return OutOfRange("{} is older than the bucket keeps events (use {}a longer ttl)",
                      FormatTime(epoch), rules.shift_seconds == 0 ? "--shift-to now, or " : "");
  }
  if (event->may_be_day && rules.shift_seconds == 0) {
    return InvalidArgument("the time {} is in 1970: give --time-format excel or unix", epoch);
  }
  if (epoch > rules.newest) return OutOfRange("{} is too far in the future", FormatTime(epoch));
  return CheckEvent(event->text, rules.max_chunk_bytes);
}

}  // namespace

Status Load(InputReader* input, const LoadRules& rules, const LoadSinks& sinks,
            LoadCounts* counts) {
  while (true) {
    ASSIGN_OR_RETURN(std::optional<InputEvent> event, input->Next());
    if (!event.has_value()) break;
    counts->line = event->line;
    const Status admitted = Admit(rules, &*event);
    if (admitted.ok()) {
      RETURN_IF_ERROR(sinks.event(*event));
      ++counts->events;
      counts->bytes += event->text.size();
      if (event->place.has_local_time) ++counts->local_times;
    } else {
      const bool has_expired = event->problem.ok() && event->place.epoch < rules.oldest;
      ++(has_expired ? counts->expired : counts->bad);
      RETURN_IF_ERROR(sinks.reject(*event, admitted));
      if (rules.strict) return InvalidArgument("line {}: {}", event->line, Message(admitted));
    }
    if ((counts->events + counts->bad + counts->expired) % kEventsBetweenProgress == 0) {
      sinks.progress(*counts, input->position());
    }
  }
  sinks.progress(*counts, input->position());
  return OkStatus();
}

StatusOr<std::optional<Epoch>> FindNewest(InputReader* input) {
  std::optional<Epoch> newest;
  while (true) {
    ASSIGN_OR_RETURN(const std::optional<InputEvent> event, input->Next());
    if (!event.has_value()) return newest;
    if (event->problem.ok()) newest = std::max(newest.value_or(Epoch{}), event->place.epoch);
  }
}

}  // namespace carillon
