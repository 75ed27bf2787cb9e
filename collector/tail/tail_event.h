#pragma once

#include <string>
#include <string_view>

#include "base/ingest/json_document.h"
#include "collector/dialects/event_batch.h"
#include "collector/tail/line_cutter.h"
#include "collector/tail/tail_event_log.h"

// Lines of files as events. Pure.
namespace carillon {

enum class LineFormat {
  kLine,  // {"message":"the line","file":"/var/log/x.log","host":"web1"}
  kJson,  // the line is the event, as POST /v1/events takes it
  // As kLine and kJson, of what a program in a container wrote (ContainerJoiner).
  kContainer,
  kContainerJson,
  kLog,  // the time and the fields of a line, by a pattern (LogJoiner)
};
inline bool IsOfContainer(LineFormat format) {
  return format == LineFormat::kContainer || format == LineFormat::kContainerJson;
}

struct LineOrigin {
  LineFormat format = LineFormat::kLine;
  std::string_view stream;  // EventFields::stream
  std::string_view path;
  std::string_view host;
  std::string_view id;
  // Of a line of a container, else empty.
  std::string_view time;    // RFC 3339
  std::string_view output;  // stdout, stderr
};

// Threads: one caller at a time. Keeps the memory of the longest line so far.
class LineReader {
 public:
  // Appends the event of the line. What is no event in JSON is taken as a line, so that nothing is
  // lost: false then. Bytes that are no UTF-8 become U+FFFD; a line that was cut has "cut":true.
  bool Add(const FileLine& line, const LineOrigin& origin, SentEvents* events);
  // Appends `event` with "file" and "host"; with "agent_file" or "agent_host" where the log has a
  // field of that name.
  void Add(LogEvent* event, const LineOrigin& origin, SentEvents* events);

 private:
  bool AddJson(std::string_view text, const LineOrigin& origin, SentEvents* events);

  JsonDocument document_;
  std::string id_;
  std::string line_;
  std::string json_;
};

}  // namespace carillon
