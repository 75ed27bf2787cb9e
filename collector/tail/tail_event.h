#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "base/ingest/json_document.h"
#include "base/ingest/json_text.h"
#include "collector/dialects/event_batch.h"
#include "collector/tail/tail_event_container.h"
#include "collector/tail/tail_event_log.h"
#include "collector/tail/tail_event_trace.h"

// Lines of files as events. Pure.
namespace carillon {

enum class LineFormat {
  kLine,  // {"message":"the line","file":"/var/log/x.log","host":"web1"}
  kJson,  // the line is the event, with "_file" and "_host" added
  // As kLine and kJson, of what a program in a container wrote (ContainerJoiner).
  kContainer,
  kContainerJson,
  kLog,  // the time and the fields of a line, by a pattern (LogJoiner)
};
inline bool IsOfContainer(LineFormat format) {
  return format == LineFormat::kContainer || format == LineFormat::kContainerJson;
}
inline bool IsOfJson(LineFormat format) {
  return format == LineFormat::kJson || format == LineFormat::kContainerJson;
}

struct LineOrigin {
  LineFormat format = LineFormat::kLine;
  std::string_view stream;  // EventFields::stream
  std::string_view path;
  std::string_view host;
  std::string_view id;
  ContainerNames names;
  TimeReader* local_times = nullptr;  // reads JSON times without a zone; null: no zone is known
  bool is_new = false;                // the line was not in its file when the agent first saw that
  std::optional<std::int64_t> present_us = {};  // set if the line was written in the last seconds
};

// Adds a field of the origin. If `event` has a field of that name, such as `_file` in GELF, the
// event keeps its value, and the origin's gets the prefix `_agent`.
void AddOrigin(JsonValue event, std::string_view name, std::string_view value,
               JsonObjectWriter* writer);

enum class LineResult {
  kRead,
  kNoJson,  // it is taken as a line, so that nothing is lost
};

// Threads: one caller at a time. Keeps the memory of the longest line so far.
class LineReader {
 public:
  // Appends the event of the line. Bytes that are no UTF-8 become U+FFFD; a line that was cut has
  // "cut":true. The runtime's time counts, unless the event states a time whose zone is known, or
  // has a field such as `ts` with nearly the same time.
  LineResult Add(const StreamLine& line, const LineOrigin& origin, SentEvents* events);
  // Appends `event` with "file" and "host"; with "agent_file" or "agent_host" where the log has a
  // field of that name.
  void Add(LogEvent* event, const LineOrigin& origin, SentEvents* events);

  // A time without a zone that fits the present only in another zone is moved there. Returns by how
  // many seconds that was last done since the previous call; 0: it was not.
  std::int64_t TakeZoneError() { return std::exchange(zone_error_seconds_, 0); }

 private:
  std::int64_t InZoneOfPresent(std::int64_t local_us, const LineOrigin& origin);
  LineResult AddJson(const StreamLine& line, const LineOrigin& origin, SentEvents* events);

  JsonDocument document_;
  std::string time_;
  std::string json_;
  std::int64_t zone_error_seconds_ = 0;
};

}  // namespace carillon
