#include "tools/carillon/input/input_reader.h"

#include <algorithm>
#include <utility>

#include "base/json_writer.h"
#include "tools/carillon/input/access_log.h"
#include "tools/carillon/input/table.h"

namespace carillon {
namespace {

constexpr std::size_t kDetectBytes = 64 << 10;
constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";
constexpr std::string_view kReferer = "\"referer\":";
constexpr std::string_view kSpace = " \t\r\n";

// Where the JSON object at the start of `text` ends; nullopt: not within `text`.
std::optional<std::size_t> EndOfObject(std::string_view text) {
  std::size_t depth = 0;
  bool in_string = false;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (in_string) {
      if (c == '\\') ++i;
      if (c == '"') in_string = false;
    } else if (c == '"') {
      in_string = true;
    } else if (c == '{' || c == '[') {
      ++depth;
    } else if ((c == '}' || c == ']') && --depth == 0) {
      return i + 1;
    }
  }
  return std::nullopt;
}

// Of a text that begins with '{'.
std::optional<InputFormat> DetectObjects(std::string_view text, bool whole) {
  const std::size_t newline = text.find('\n');
  if (newline == std::string_view::npos && !whole) return std::nullopt;
  const std::optional<std::size_t> end = EndOfObject(text.substr(0, newline));
  if (end.has_value()) {
    const std::string_view rest = text.substr(*end, std::min(newline, text.size()) - *end);
    const bool alone = rest.find_first_not_of(kSpace) == std::string_view::npos;
    return alone ? InputFormat::kNdjson : InputFormat::kJson;
  }
  if (newline == std::string_view::npos) return std::nullopt;  // a long line, or a short beginning
  const std::string_view next = text.substr(newline + 1);
  if (next.empty() && !whole) return std::nullopt;
  // Broken before a second one that is a fresh start.
  return next.starts_with('{') ? InputFormat::kNdjson : InputFormat::kJson;
}

// Of a text that begins with '[': an array, and not the time or level of a log.
bool BeginsArray(std::string_view text) {
  const std::size_t next = text.find_first_not_of(kSpace, 1);
  return next == std::string_view::npos || text[next] == '{' || text[next] == ']';
}

bool IsAccessLogLine(std::string_view line) {
  std::string event;
  return AppendAccessLogEvent(line, &event).ok();
}

std::optional<InputFormat> FindFormat(std::string_view beginning, bool whole) {
  while (true) {
    const std::size_t first = beginning.find_first_not_of(kSpace);
    if (first == std::string_view::npos) return std::nullopt;
    beginning.remove_prefix(first);
    if (beginning.front() == '{') return DetectObjects(beginning, whole);
    if (beginning.front() == '[' && BeginsArray(beginning)) return InputFormat::kJson;
    const std::size_t newline = beginning.find('\n');
    if (newline == std::string_view::npos && !whole) return std::nullopt;
    std::string_view line = beginning.substr(0, newline);
    if (line.ends_with('\r')) line.remove_suffix(1);
    if (IsAccessLogLine(line)) return InputFormat::kClf;
    if (FindTable(beginning, whole)) return InputFormat::kCsv;
    if (newline == std::string_view::npos) return std::nullopt;
    beginning.remove_prefix(newline);
  }
}

// What the line of a log begins with, as it stands there, if it is a date and perhaps a time of day
// and a zone; empty: it is not.
std::string_view TimeAtStart(std::string_view line) {
  constexpr std::size_t kYearBytes = 4;
  constexpr int kMostWords = 3;
  if (line.starts_with('[')) line = line.substr(1, line.find(']') - 1);
  if (line.size() <= kYearBytes || (line[kYearBytes] != '-' && line[kYearBytes] != '/')) return {};
  std::string_view time;
  std::size_t end = 0;
  for (int words = 0; words < kMostWords && end < line.size(); ++words) {
    end = std::min(line.find(' ', end + 1), line.size());
    std::string_view text = line.substr(0, end);
    while (text.ends_with(':') || text.ends_with(',')) text.remove_suffix(1);
    if (ParseTimeText(TimeFormat{}, text).ok()) time = text;
  }
  return time;
}

// Old programs end lines with a carriage return alone; JSON has none inside its texts.
char FindLineEnd(std::string_view beginning) {
  if (beginning.find('\n') != std::string_view::npos) return '\n';
  return beginning.find('\r') < beginning.find_last_not_of(kSpace) ? '\r' : '\n';
}

}  // namespace

StatusOr<InputFormat> ParseInputFormat(std::string_view text) {
  if (text == "auto") return InputFormat::kAuto;
  if (text == "ndjson") return InputFormat::kNdjson;
  if (text == "json") return InputFormat::kJson;
  if (text == "csv") return InputFormat::kCsv;
  if (text == "clf") return InputFormat::kClf;
  if (text == "lines") return InputFormat::kLines;
  return InvalidArgument("input format '{}' is none of auto, ndjson, json, csv, clf, lines", text);
}

std::optional<InputFormat> DetectFormat(std::string_view beginning, bool whole) {
  const std::optional<InputFormat> found = FindFormat(beginning, whole);
  if (found.has_value() || !whole) return found;
  const std::size_t first = beginning.find_first_not_of(kSpace);
  const bool text = first != std::string_view::npos && beginning[first] != '{';
  return text ? InputFormat::kLines : InputFormat::kNdjson;
}

FieldRules ResolveRules(const FieldChoices& choices, InputFormat format) {
  FieldRules rules;
  if (format == InputFormat::kClf) {
    rules.time_pointer = "/time";
    rules.time_format.kind = TimeKind::kClf;
    rules.type = "access";
    rules.subtype = "";
  } else if (format == InputFormat::kLines) {
    rules.time_pointer = "/time";
    rules.type = "log";
    rules.subtype = "";
  }
  rules.time = choices.time;
  if (choices.time_pointer.has_value()) rules.time_pointer = *choices.time_pointer;
  if (choices.time_format.has_value()) rules.time_format = *choices.time_format;
  rules.time_format.zone = choices.zone;
  if (choices.type_pointer.has_value()) {
    rules.type.reset();
    rules.type_pointer = *choices.type_pointer;
  }
  if (choices.type.has_value()) rules.type = choices.type;
  if (choices.subtype_pointer.has_value()) {
    rules.subtype.reset();
    rules.subtype_pointer = *choices.subtype_pointer;
  }
  if (choices.subtype.has_value()) rules.subtype = choices.subtype;
  return rules;
}

StatusOr<std::unique_ptr<InputReader>> InputReader::Open(std::unique_ptr<ByteSource> source,
                                                         InputFormat format,
                                                         const FieldChoices& choices) {
  auto buffer = std::make_unique<StreamBuffer>(std::move(source));
  std::optional<InputFormat> found;
  char line_end = '\n';
  TableShape table;
  while (!found.has_value()) {
    const StatusOr<bool> more = buffer->Fill();
    if (!more.ok() && buffer->view().empty()) return more.status();
    // What was read before an error is worth having: the records end with it.
    const bool whole = !more.ok() || !*more || buffer->view().size() >= kDetectBytes;
    if (!whole && buffer->view().size() < kByteOrderMark.size()) continue;
    if (buffer->view().starts_with(kByteOrderMark)) buffer->Consume(kByteOrderMark.size());
    std::string beginning(buffer->view().substr(0, kDetectBytes));
    if (whole) line_end = FindLineEnd(beginning);
    std::replace(beginning.begin(), beginning.end(), line_end, '\n');
    found = format == InputFormat::kAuto ? DetectFormat(beginning, whole) : format;
    if (found == InputFormat::kCsv) table = GuessTable(beginning);
  }
  format = *found;
  std::unique_ptr<RecordReader> records;
  if (format == InputFormat::kJson) {
    records = ReadJsonValues(std::move(buffer));
  } else if (format == InputFormat::kCsv) {
    records = ReadTable(std::move(buffer), table, line_end);
  } else {
    records = ReadLines(std::move(buffer), line_end);
  }
  std::unique_ptr<InputReader> reader(
      new InputReader(std::move(records), format, ResolveRules(choices, format)));
  const bool has_choices = choices.time || choices.time_pointer || choices.type ||
                           choices.type_pointer || choices.subtype || choices.subtype_pointer;
  if (format == InputFormat::kNdjson && !has_choices) {  // this parser only checks the JSON
    reader->keyed_parser_.emplace(FieldRules{.time = Epoch(), .type = "any", .subtype = ""});
  }
  return reader;
}

InputReader::InputReader(std::unique_ptr<RecordReader> records, InputFormat format,
                         FieldRules rules)
    : records_(std::move(records)), format_(format), parser_(std::move(rules)) {}

StatusOr<std::optional<InputEvent>> InputReader::Next() {
  ASSIGN_OR_RETURN(const std::optional<Record> record, records_->Next());
  if (!record.has_value()) return std::nullopt;
  return Understand(*record);
}

InputEvent InputReader::Understand(const Record& record) {
  InputEvent event{.text = record.text,
                   .source = record.source,
                   .line = record.line,
                   .record = records_read_++,
                   .problem = record.problem};
  if (event.problem.ok() && (format_ == InputFormat::kClf || format_ == InputFormat::kLines)) {
    event.problem = format_ == InputFormat::kClf ? ReadAccessLogLine(record) : ReadLogLine(record);
    json_.reserve(json_.size() + kTextPadding);
    event.text = json_;
  }
  if (!event.problem.ok() || (keyed_parser_ && ReadKeyedLine(&event))) return event;
  StatusOr<EventPlace> place = parser_.Parse(event.text);
  if (place.ok()) {
    event.place = *place;
  } else {
    event.problem = std::move(place).status();
  }
  return event;
}

// Exactly what EventLines writes: {"epoch":N,"key":"N:...","event":...}. False: another line.
bool InputReader::ReadKeyedLine(InputEvent* event) {
  constexpr std::string_view kEpoch = R"({"epoch":)";
  constexpr std::string_view kKey = R"(,"key":")";
  constexpr std::string_view kEvent = R"(","event":)";
  std::string_view rest = event->text;
  if (!rest.starts_with(kEpoch) || !rest.ends_with('}')) return false;
  rest.remove_prefix(kEpoch.size());
  const std::string_view epoch = rest.substr(0, rest.find(','));
  rest.remove_prefix(epoch.size());
  if (!rest.starts_with(kKey)) return false;
  rest.remove_prefix(kKey.size());
  const std::string_view key = rest.substr(0, rest.find('"'));
  rest.remove_prefix(key.size());
  if (!rest.starts_with(kEvent) || key.substr(0, key.find(':')) != epoch) return false;
  if (key != key_text_ || key.empty()) {
    StatusOr<ChunkKey> parsed = ParseChunkKey(key);
    if (!parsed.ok()) return false;
    key_ = *std::move(parsed);
    key_text_ = key;
  }
  const std::string_view inner = rest.substr(kEvent.size(), rest.size() - kEvent.size() - 1);
  const Status problem = keyed_parser_->Parse(inner).status();
  // With more fields behind its "event", the line is an event of its own.
  if (!problem.ok() && parser_.Parse(event->text).ok()) return false;
  event->problem = problem;
  event->text = inner;
  event->place = {.epoch = key_.epoch,
                  .type = key_.type,
                  .subtype = key_.subtype,
                  .dc = key_.dc,
                  .cell = key_.cell};
  return true;
}

Status InputReader::ReadAccessLogLine(const Record& record) {
  // A server writes its log in blocks: the beginning of a line may look like a shorter one.
  const bool want_referer = !record.ended && json_.find(kReferer) != std::string::npos;
  json_.clear();
  RETURN_IF_ERROR(AppendAccessLogEvent(record.text, &json_));
  if (!want_referer || json_.find(kReferer) != std::string::npos) return OkStatus();
  return InvalidArgument("the line is not written to its end yet");
}

// A line without a time belongs to the one before, as those of a stack trace do.
Status InputReader::ReadLogLine(const Record& record) {
  if (!record.ended) return InvalidArgument("the line is not written to its end yet");
  if (const std::string_view time = TimeAtStart(record.text); !time.empty()) time_ = time;
  json_ = "{";
  if (!time_.empty()) json_.append("\"time\":\"").append(time_).append("\",");
  json_ += "\"message\":\"";
  AppendJsonEscaped(&json_, record.text);
  json_ += "\"}";
  return OkStatus();
}

}  // namespace carillon
