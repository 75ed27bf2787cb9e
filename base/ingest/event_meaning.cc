#include "base/ingest/event_meaning.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/ingest/line_request.h"
#include "base/ingest/meaning_fields.h"
#include "base/ingest/stack_trace.h"
#include "base/text/json_escapes.h"
#include "base/text/split.h"

namespace carillon {
namespace {

// Added to the rank of a field for each step away from the event's own members.
constexpr std::size_t kRankOfGroup = 1000;
constexpr std::size_t kRankOfLine = 10 * kRankOfGroup;
constexpr std::size_t kNoRank = SIZE_MAX;
// A line in a string in a string: a container's line that a shipper has sent to Loki.
constexpr std::size_t kMaxNestedLines = 2;
constexpr std::size_t kMaxNestedGroups = 2;
constexpr std::size_t kMaxMeaningNameBytes = 40;

std::optional<double> DurationOfValue(std::string_view text, double unit_ms) {
  double number = 0;
  const char* const end = text.data() + text.size();
  const std::from_chars_result read = std::from_chars(text.data(), end, number);
  if (read.ec != std::errc()) return std::nullopt;
  if (read.ptr != end) return MillisecondsOfText(text);
  return unit_ms > 0 && number >= 0 ? std::optional(number * unit_ms) : std::nullopt;
}

std::optional<EventLevel> LevelOfValue(const MeaningField& field, std::string_view text) {
  if (field.role == FieldRole::kLevelName) return LevelOfName(text);
  if (field.role == FieldRole::kLevelNumber) return LevelOfNumber(text, field.scale);
  if (field.role == FieldRole::kImpliedLevel) return EventLevel::kInfo;
  unsigned priority = 0;
  if (std::from_chars(text.data(), text.data() + text.size(), priority).ec != std::errc()) {
    return std::nullopt;
  }
  return LevelOfNumber(std::to_string(priority % 8), LevelScale::kSyslog);
}

// "java.util.logging" writes the level into the second line.
std::optional<EventLevel> LevelOfMessage(std::string_view text) {
  std::string_view rest = text.substr(std::min(text.find_first_not_of("\r\n"), text.size()));
  const std::string_view line = TakeLine(&rest);
  if (BeginsCrash(line)) return EventLevel::kError;
  if (const auto level = LevelOfLine(line)) return level;
  const std::string_view label = rest.substr(0, rest.find(": "));
  const auto is_capital = [](char c) { return c >= 'A' && c <= 'Z'; };
  if (label.size() > 1 && std::ranges::all_of(label, is_capital)) {
    if (const auto level = LevelOfLine(label)) return level;
  }
  return HasStackTrace(text) ? std::optional(EventLevel::kError) : std::nullopt;
}

// Calls `visit(key, value)` for each key=value in `line`. A value in quotes keeps its escapes.
// The parameters of a URL and the options of a command are no such pairs.
template <typename Visit>
void ForEachPairOfLine(std::string_view line, const Visit& visit) {
  for (std::size_t sign = line.find('='); sign != line.npos; sign = line.find('=')) {
    std::string_view key = line.substr(0, sign);
    key.remove_prefix(key.find_last_of(" \t[(,") + 1);
    line.remove_prefix(sign + 1);
    const bool is_quoted = line.starts_with('"');
    std::size_t end = std::min(line.find_first_of(" \t,])"), line.size());
    if (is_quoted) {
      line.remove_prefix(1);
      end = 0;
      while (end < line.size() && line[end] != '"') end += line[end] == '\\' ? 2 : 1;
      end = std::min(end, line.size());
    }
    const bool is_in_url = key.find_first_of("/?") != key.npos;
    if (!is_in_url && !key.starts_with('-')) visit(key, line.substr(0, end));
    line.remove_prefix(end);
  }
}

}  // namespace

class MeaningReader::State {
 public:
  const EventMeaning& Read(JsonValue event) {
    meaning_ = {};
    ranks_ = {};
    exception_.clear();
    ReadFields(event, 0);
    // Only the innermost message is for a person.
    for (std::size_t nested = 0; nested < kMaxNestedLines; ++nested) {
      const JsonValue line = LineInMessage(&lines_[nested]);
      if (!line.IsObject()) break;
      const JsonValue outer = message_;
      ReadFields(line, (nested + 1) * kRankOfLine);
      if (message_.exists()) continue;
      meaning_.message = outer.IsString() ? outer.Text() : std::string(outer.Line(&value_));
    }
    if (message_.exists()) ReadText(WithoutColors(message_.Text(&text_), &plain_text_));
    if (!exception_.empty()) {
      meaning_.message = exception_;
      if (!meaning_.level.has_value()) meaning_.level = EventLevel::kError;
    }
    if (meaning_.http_status >= 500) meaning_.level = EventLevel::kError;
    if (meaning_.duration_ms.has_value()) {
      // To nanoseconds, so that 0.012 s are 12 ms.
      const double rounded = std::round(*meaning_.duration_ms * 1e6) / 1e6;
      meaning_.duration_ms = std::isfinite(rounded) ? std::optional(rounded) : std::nullopt;
    }
    return meaning_;
  }

 private:
  // Of the fields that have given each part so far.
  struct Ranks {
    std::size_t level = kNoRank;
    std::size_t message = kNoRank;
    std::size_t exception = kNoRank;
    std::size_t duration = kNoRank;
    std::size_t trace_id = kNoRank;
  };
  struct NestedLine {
    std::string text;
    JsonDocument document;
  };
  // Where an object lies within the event or its line.
  struct Place {
    JsonValue event;
    std::size_t rank = 0;
    std::size_t groups = 0;
    std::string_view prefix = {};  // the plain names of the objects since the last group
  };

  // The object that the message is, or that it spells.
  JsonValue LineInMessage(NestedLine* nested) const {
    if (!message_.IsString()) return message_;
    if (!message_.Written().starts_with('{')) return {};
    return nested->document.Parse(message_.Text(&nested->text)).ok() ? nested->document.root()
                                                                     : JsonValue();
  }

  void ReadFields(JsonValue event, std::size_t rank) {
    message_ = {};
    ranks_.message = kNoRank;
    ReadObject(event, {.event = event, .rank = rank});
  }

  void ReadObject(JsonValue object, const Place& place) {
    std::string plain;
    for (const JsonMember member : object.members()) {
      const std::string_view key = member.name.Written();
      if (key.size() > kMaxMeaningNameBytes) continue;
      plain.assign(place.prefix);
      AppendPlainName(key, &plain);
      // A key without letters would lead to the same name at any depth.
      if (plain.size() == place.prefix.size()) continue;
      const MeaningName* const name = FindMeaningName(plain);
      if (name == nullptr) continue;
      for (const MeaningField& field : name->fields) {
        if (Counts(field, key, place)) TakeMember(field, member.value, place.rank + field.rank);
      }
      if (!member.value.IsObject()) continue;
      if (name->is_prefix) ReadObject(member.value, {place.event, place.rank, place.groups, plain});
      if (name->is_group && place.groups < kMaxNestedGroups) {
        ReadObject(member.value, {place.event, place.rank + kRankOfGroup, place.groups + 1});
      }
    }
  }

  static bool Counts(const MeaningField& field, std::string_view key, const Place& place) {
    if (field.is_outermost && place.groups > 0) return false;
    if (field.is_exact && (place.prefix.empty() ? field.path != key : !field.path.ends_with(key))) {
      return false;
    }
    return field.beside.empty() || place.event[field.beside].exists();
  }

  void TakeMember(const MeaningField& field, JsonValue value, std::size_t rank) {
    const bool is_scalar = value.IsString() || value.type() == JsonType::kNumber;
    if (field.role != FieldRole::kMessage) {
      if (is_scalar) Take(field, value.Text(&value_), rank);
      return;
    }
    const bool is_line = value.IsObject() && (field.path == "body" || field.path == "message");
    if ((!is_scalar && !is_line) || rank >= ranks_.message) return;
    message_ = value;
    ranks_.message = rank;
  }

  // Sets `*part` if `value` has one, and no better field has set it.
  template <typename T>
  static void Keep(const std::optional<T>& value, std::size_t rank, std::optional<T>* part,
                   std::size_t* best) {
    if (!value.has_value() || rank >= *best) return;
    *part = value;
    *best = rank;
  }

  void Take(const MeaningField& field, std::string_view text, std::size_t rank) {
    switch (field.role) {
      case FieldRole::kLevelName:
      case FieldRole::kLevelNumber:
      case FieldRole::kPriority:
      case FieldRole::kImpliedLevel:
        return Keep(LevelOfValue(field, text), rank, &meaning_.level, &ranks_.level);
      case FieldRole::kDuration:
        return Keep(DurationOfValue(text, field.unit_ms), rank, &meaning_.duration_ms,
                    &ranks_.duration);
      case FieldRole::kTraceParent:
        TakeUntil(&text, '-');
        return TakeTraceId(TakeUntil(&text, '-'), rank);
      case FieldRole::kTraceId:
        return TakeTraceId(text, rank);
      case FieldRole::kHttpStatus:
        meaning_.http_status = std::max(meaning_.http_status, HttpStatusOfText(text));
        return;
      case FieldRole::kException:
        return TakeException(text, rank);
      case FieldRole::kMessage:
        return;
    }
  }

  // Loggers write zeros or a dash outside of a request.
  void TakeTraceId(std::string_view text, std::size_t rank) {
    if (text.find_first_not_of("0-") == text.npos || rank >= ranks_.trace_id) return;
    meaning_.trace_id = text;
    ranks_.trace_id = rank;
  }

  void TakeException(std::string_view text, std::size_t rank) {
    if (rank >= ranks_.exception || text.find('\n') == text.npos) return;
    const std::string_view exception = ExceptionOf(text);
    if (exception.empty()) return;
    exception_ = exception;
    ranks_.exception = rank;
  }

  void ReadText(std::string_view text) {
    constexpr std::size_t kRankOfText = (kMaxNestedLines + 1) * kRankOfLine;
    text = text.substr(0, text.find_last_not_of(" \t\r\n") + 1);
    meaning_.message = message_.IsObject() ? message_.Line(&value_) : text;
    if (!meaning_.level.has_value()) meaning_.level = LevelOfMessage(text);
    TakeException(text, kRankOfText);
    const std::string_view line = text.substr(0, text.find('\n'));
    ReadPairs(line, kRankOfText);
    if (const std::optional<LineRequest> request = RequestOfLine(line)) {
      if (!meaning_.http_status.has_value()) meaning_.http_status = request->status;
      if (!meaning_.duration_ms.has_value()) meaning_.duration_ms = request->duration_ms;
    }
  }

  // LevelOfLine has read the level, which need not be a pair.
  void ReadPairs(std::string_view line, std::size_t rank) {
    const bool is_logfmt = line.find('=') < line.find_first_of(" \t");
    std::string plain;
    ForEachPairOfLine(line, [&](std::string_view key, std::string_view value) {
      plain.clear();
      AppendPlainName(key.substr(0, kMaxMeaningNameBytes), &plain);
      if (is_logfmt && (plain == "msg" || plain == "message")) {
        AppendUnescaped(value, &meaning_.message.emplace());
      }
      const MeaningName* const name = FindMeaningName(plain);
      if (name == nullptr) return;
      for (const MeaningField& field : name->fields) {
        if (field.role >= FieldRole::kDuration && Counts(field, key, {.event = {}})) {
          Take(field, value, rank + field.rank);
        }
      }
    });
  }

  EventMeaning meaning_;
  Ranks ranks_;
  JsonValue message_;
  std::string exception_;
  std::array<NestedLine, kMaxNestedLines> lines_;
  std::string value_;  // these three hold unescaped strings
  std::string text_;
  std::string plain_text_;
};

MeaningReader::MeaningReader() : state_(std::make_unique<State>()) {}
MeaningReader::~MeaningReader() = default;

const EventMeaning& MeaningReader::Read(JsonValue event) {
  return state_->Read(event);
}

}  // namespace carillon
