#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/ingest/native_event.h"
#include "base/status.h"
#include "collector/formats/time_reader.h"

// What an event says of its place: its second, type, and subtype.
namespace carillon {

inline constexpr char kTimePointer[] = "/timestamp";

// Where to find them: a constant, or a JSON pointer (RFC 6901) into the event. A name at the top
// may differ in upper case. For an event without kTimePointer, @timestamp or time will do.
struct FieldRules {
  std::optional<Epoch> time;
  // Or several, "/a,/b": the first that an event has. "/a+/b" is a date and a time of day.
  std::string time_pointer = kTimePointer;
  TimeFormat time_format;
  // A time of day without a zone is a problem, unless the name of its field says UTC.
  bool needs_zone = false;
  std::optional<std::int64_t> written;    // TimeReader::set_written
  std::vector<std::string> sample_times;  // TimeReader::Learn
  std::optional<std::string> type;
  std::string type_pointer = "/type";
  std::string default_type;  // of an event without that field; empty: it has a problem
  std::optional<std::string> subtype;
  std::string subtype_pointer = "/subtype";
};

// INVALID_ARGUMENT: does not begin with '/', or has a '~' that is not ~0 or ~1.
Status CheckJsonPointer(std::string_view option, std::string_view pointer);

// "/a,/b" -> "/a", "/b". A comma that no '/' follows is a part of its pointer.
std::vector<std::string> SplitPointers(std::string_view pointers);

// `text` as a type or subtype (base/model/event_name.h).
void MapToName(std::string_view text, std::string* name);

struct EventPlace {
  Epoch epoch;
  std::string_view type;        // fit for a key
  std::string_view subtype;     // likewise; empty when the event has none
  bool has_local_time = false;  // its time names no zone
  // Only of an event that came with its key; else empty.
  std::string_view dc = {};
  std::string_view cell = {};
};

struct FieldText {
  std::string pointer;
  std::string text;  // of a string or a number
};

// Threads: one caller at a time. Cost: a whole validating parse, about 1 GB/s; no allocation once
// it has seen the largest event.
class EventParser {
 public:
  explicit EventParser(FieldRules rules);
  ~EventParser();

  // It accepts the JSON that a node accepts. The result is valid until the next call.
  // INVALID_ARGUMENT: not one JSON object in UTF-8, nested deeper than kMaxEventDepth, or without
  // the fields the rules want; a number of any length is fine.
  StatusOr<EventPlace> Parse(std::string_view text);

  // Whether the text of the last Parse was a JSON object. The next two require that, and require
  // that the text is still there.
  bool has_object() const;
  // The field that the rules name for the time; nullopt: the event has none.
  std::optional<FieldText> TimeField();
  // The strings and numbers at the top of the event, and one level below.
  std::vector<FieldText> Fields() const;

  const TimeReader& times() const;

  // Replace FieldRules::written, and FieldRules::time if it is set.
  void set_written(std::int64_t seconds);
  void set_time(Epoch time);

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace carillon
