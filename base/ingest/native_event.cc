#include "base/ingest/native_event.h"

#include <algorithm>

#include "base/ingest/event_fields.h"
#include "base/model/event_name.h"
#include "base/text/json_writer.h"
#include "base/text/units.h"
#include "base/time/event_time.h"

namespace carillon {
namespace {

// The years 1900 to 2999.
constexpr std::int64_t kLeastTimeUs = -2'208'988'800 * kSecondUs;
constexpr std::int64_t kMostTimeUs = 32'503'680'000 * kSecondUs;
// In `@timestamp` and `time`, a number below 100,000,000 (March 1973) is a duration, a counter, or
// a time of day. That holds for a number in a string too.
constexpr std::int64_t kLeastPlausibleNumberUs = 100'000'000 * kSecondUs;

// A number or RFC 3339, which most events have.
std::optional<std::int64_t> TimeOfEvent(JsonValue time, bool may_be_small) {
  if (!time.exists()) return std::nullopt;
  std::optional<std::int64_t> time_us = TimeOfAnyUnit(time.Written());
  const bool is_small = time_us.has_value() && *time_us < kLeastPlausibleNumberUs;
  if (is_small && !may_be_small) return std::nullopt;
  if (!time_us.has_value() && time.IsString()) time_us = TimeOfText(time.Text());
  const bool sane = time_us.has_value() && *time_us >= kLeastTimeUs && *time_us <= kMostTimeUs;
  return sane ? time_us : std::nullopt;
}

}  // namespace

NativeFields NativeFieldsOf(JsonValue event) {
  NativeFields fields;
  std::string unescaped;
  for (const JsonMember member : event.members()) {
    // Most names can be told from these by their first character.
    const char first = member.name.raw()[1];
    if (first != 't' && first != 's' && first != '@' && first != '\\') continue;
    const std::string_view name = member.name.Text(&unescaped);
    if (name == "timestamp") fields.timestamp = member.value;
    if (name == "@timestamp") fields.at_timestamp = member.value;
    if (name == "time") fields.time = member.value;
    if (name == "type") fields.type = member.value;
    if (name == "subtype") fields.subtype = member.value;
  }
  return fields;
}

Status CheckEventShape(JsonValue event, const NativeFields& fields) {
  if (!event.IsObject()) return InvalidArgument("no JSON object");
  if (event.height() > kMaxEventDepth) {
    return InvalidArgument("nested deeper than {} levels", kMaxEventDepth);
  }
  if (fields.type.IsObject() || fields.type.IsArray()) return InvalidArgument("type is no text");
  if (fields.subtype.IsObject() || fields.subtype.IsArray()) {
    return InvalidArgument("subtype is no text");
  }
  return OkStatus();
}

StatusOr<NativeTime> CheckNativeEvent(JsonValue event, const NativeFields& fields) {
  RETURN_IF_ERROR(CheckEventShape(event, fields));
  std::optional<std::int64_t> time_us = TimeOfEvent(fields.timestamp, /*may_be_small=*/true);
  if (fields.timestamp.exists() && !time_us.has_value()) {
    if (const auto time = TimeOfField(fields.timestamp); time.has_value()) time_us = time->time_us;
  }
  // Other programs use these names. A value that is no time means something else there.
  if (!time_us.has_value()) time_us = TimeOfEvent(fields.at_timestamp, /*may_be_small=*/false);
  if (!time_us.has_value()) time_us = TimeOfEvent(fields.time, /*may_be_small=*/false);
  if (time_us.has_value()) return NativeTime{.time_us = time_us};
  time_us = GuessTimeOfSentEvent(event);
  return NativeTime{.time_us = time_us, .is_guess = time_us.has_value()};
}

bool HasUnreadableTimestamp(const NativeFields& fields) {
  return fields.timestamp.exists() && fields.timestamp.type() != JsonType::kNull &&
         !TimeOfField(fields.timestamp).has_value();
}

std::string WarningOfReplacedTimes(std::size_t events, std::string_view why) {
  return fmt::format("filed {} under the time of arrival, because {} time {}",
                     Counted(events, "event"), events == 1 ? "its" : "their", why);
}

std::string WarningOfFarGuesses(std::size_t events) {
  return fmt::format(
      "filed {} more than {} minutes before the time of arrival, by a field such as `ts` or "
      "`date`; set `timestamp` to state the time",
      Counted(events, "event"), kFarGuessUs / kSecondUs / 60);
}

void AppendOpenEvent(std::string_view line, const NativeFields& fields, const EventFiling& filing,
                     std::string* out) {
  line.remove_suffix(line.size() - line.rfind('}'));
  out->append(line);
  if (!fields.timestamp.exists()) {
    if (line.find_last_not_of(" \t") != line.find('{')) out->push_back(',');
    out->append(R"("timestamp":)");
    AppendEventSeconds(filing.time_us, out);
  }
  if (!fields.type.exists()) {
    out->append(R"(,"type":)");
    AppendJsonString(TextOfName(filing.type), out);
  }
  if (!filing.subtype.empty() && !fields.subtype.exists()) {
    out->append(R"(,"subtype":)");
    AppendJsonString(TextOfName(filing.subtype), out);
  }
}

void AppendEventSeconds(std::int64_t time_us, std::string* out) {
  time_us = std::max<std::int64_t>(time_us, 0);
  out->append(fmt::format_int(time_us / kSecondUs).c_str());
  if (time_us % kSecondUs == 0) return;
  const fmt::format_int micros(kSecondUs + (time_us % kSecondUs));  // a digit more keeps the zeros
  out->push_back('.');
  out->append(micros.data() + 1, micros.size() - 1);
}

}  // namespace carillon
