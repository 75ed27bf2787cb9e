#pragma once

#include <memory>
#include <string>
#include <vector>

#include "collector/formats/line_pattern.h"
#include "tools/load/record_reader.h"

// Converts the lines of log files to JSON records.
namespace carillon {

struct LogShape {
  LinePattern pattern;
  TimeFormat time_format;
  char line_end = '\n';
  bool needs_time = true;            // a line without a time is rejected unless it continues one
  bool may_grow = false;             // a last line without a line end is rejected
  std::vector<std::string> strings;  // fields that never become numbers
};

// Returns a reader that yields one record for each log entry (see LinePattern::Read). Continuation
// lines, such as those of a stack trace, are appended to the entry's message. They become a
// separate record with the same time if the entry would exceed kMaxEntryBytes, or if a pipe
// delivers them after a pause.
std::unique_ptr<RecordReader> ReadLog(std::unique_ptr<StreamBuffer> buffer, LogShape shape);

// Returns a reader that yields one record for each line of a web server's access log (see
// AppendAccessLogEvent). For a line in another format, Record::problem is set.
std::unique_ptr<RecordReader> ReadAccessLog(std::unique_ptr<StreamBuffer> buffer, char line_end);

}  // namespace carillon
