#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "collector/formats/line_pattern.h"
#include "collector/tail/line_cutter.h"

// The lines of a log with their own times and fields, as `carillon load` reads them. Pure.
namespace carillon {

struct TailLogOptions {
  std::optional<LinePattern> pattern;  // nullopt: the first lines of each file decide
  TimeFormat time_format;
};

struct LogEvent {
  LogEntry entry;
  std::optional<std::int64_t> time_us;  // nullopt: it has none that can be read
  std::uint64_t end = 0;                // FileLine::end of its last line
  bool cut = false;                     // FileLine::cut of that line
};

// Of one file. Threads: one caller at a time.
class LogJoiner {
 public:
  explicit LogJoiner(const TailLogOptions& options);

  // The events of all `lines`, which are UTF-8. A line that continues an entry joins it, while the
  // entry is below `max_bytes`. No line waits for the next call: one that continues the last call's
  // entry becomes an event with the same time. `now` is in seconds since 1970.
  std::vector<LogEvent> Join(const std::vector<FileLine>& lines, std::size_t max_bytes,
                             std::int64_t now);

 private:
  void ChoosePattern(const std::vector<FileLine>& lines);

  TailLogOptions options_;
  TimeReader times_;
  std::optional<LogEvent> last_;  // of the last call
};

}  // namespace carillon
