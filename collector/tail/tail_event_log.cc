#include "collector/tail/tail_event_log.h"

#include <algorithm>

namespace carillon {

LogJoiner::LogJoiner(const TailLogOptions& options)
    : options_(options), times_(options.time_format) {}

void LogJoiner::ChoosePattern(const std::vector<FileLine>& lines) {
  constexpr std::size_t kLinesToChooseFrom = 200;
  std::vector<std::string_view> sample;
  for (std::size_t i = 0; i < std::min(lines.size(), kLinesToChooseFrom); ++i) {
    sample.push_back(lines[i].text);
  }
  options_.pattern = LinePattern::Choose(sample, options_.time_format);
}

std::vector<LogEvent> LogJoiner::Join(const std::vector<FileLine>& lines, std::size_t max_bytes,
                                      std::int64_t now) {
  std::vector<LogEvent> events;
  if (lines.empty()) return events;
  if (!options_.pattern.has_value()) ChoosePattern(lines);
  // Lines are read again if they could not be kept.
  if (last_.has_value() && lines.front().end <= last_->end) last_.reset();
  bool is_open = last_.has_value();  // a line has begun an entry
  for (const FileLine& line : lines) {
    LogEvent event{.end = line.end, .cut = line.cut};
    const LogEvent* const before = !events.empty() ? &events.back() : last_ ? &*last_ : nullptr;
    if (options_.pattern.has_value() &&
        options_.pattern->Read(line.text, options_.time_format, &event.entry) !=
            LineFit::kContinues) {
      is_open = true;
      times_.Learn(event.entry.time);
    } else if (is_open && !events.empty() && !before->cut &&
               before->entry.message.size() + line.text.size() < max_bytes) {
      events.back().entry.Continue(line.text);
      events.back().end = line.end;
      events.back().cut = line.cut;
      continue;
    } else {
      event.entry.time = is_open ? before->entry.time : "";
      event.entry.Restart(line.text);
    }
    events.push_back(std::move(event));
  }
  times_.set_written(now);
  for (LogEvent& event : events) {
    if (event.entry.time.empty()) continue;
    if (const StatusOr<std::int64_t> us = times_.Read(event.entry.time); us.ok()) {
      event.time_us = *us;
    }
  }
  if (is_open) last_ = events.back();
  return events;
}

}  // namespace carillon
