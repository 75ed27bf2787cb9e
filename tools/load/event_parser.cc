#include "tools/load/event_parser.h"

#include <algorithm>
#include <charconv>

#include <absl/strings/ascii.h>
#include <absl/strings/str_replace.h>
#include <simdjson.h>

#include "base/chunk/chunk_codec.h"
#include "base/ingest/json_document.h"
#include "base/model/event_name.h"
#include "base/text/ascii.h"
#include "base/time/event_time.h"

namespace carillon {
namespace {

constexpr char kTypePointer[] = "/type";
constexpr char kSecondOfExport[] = "_second";

Status NotJson(std::string_view text, const Status& why) {
  if (!simdjson::validate_utf8(text.data(), text.size())) {
    return InvalidArgument(
        "not in UTF-8: convert the file first, as with iconv -f WINDOWS-1252 -t UTF-8 FILE");
  }
  return InvalidArgument("no JSON: the record cannot be parsed: {}", Message(why));
}

template <typename Number>
std::optional<Number> NumberIn(JsonValue value) {
  const std::string_view text = value.raw();
  Number number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  const bool is_whole = error == std::errc() && end == text.data() + text.size();
  return value.type() == JsonType::kNumber && is_whole ? std::optional(number) : std::nullopt;
}

// False: `value` is neither a string nor a number.
bool AppendScalar(JsonValue value, std::string* out) {
  std::string scratch;
  if (value.IsString() || NumberIn<std::int64_t>(value)) {
    out->append(value.Text(&scratch));
  } else if (const auto number = NumberIn<double>(value)) {
    fmt::format_to(std::back_inserter(*out), "{}", *number);
  } else {
    return false;
  }
  return true;
}

// As on a node, a null gives the empty name.
Status NameOf(JsonValue value, std::string_view pointer, std::string* name) {
  if (value.IsObject() || value.IsArray()) {
    return InvalidArgument(
        "the field {} must be a string, a number, or a boolean to name a type or subtype", pointer);
  }
  std::string scratch;
  MapToName(value.Text(&scratch), name);
  return OkStatus();
}

JsonValue PartOf(JsonValue parent, std::string_view escaped) {
  if (parent.IsArray()) {
    std::size_t index = 0;
    for (const JsonValue item : parent.items()) {
      if (escaped == fmt::format_int(index++).c_str()) return item;
    }
    return {};
  }
  if (!escaped.contains('~')) return parent[escaped];
  return parent[absl::StrReplaceAll(std::string(escaped), {{"~1", "/"}, {"~0", "~"}})];
}

bool FindExactly(JsonValue root, std::string_view pointer, JsonValue* value) {
  *value = root;
  while (pointer.starts_with('/') && value->exists()) {
    const std::size_t end = std::min(pointer.find('/', 1), pointer.size());
    *value = PartOf(*value, pointer.substr(1, end - 1));
    pointer.remove_prefix(end);
  }
  return pointer.empty() && value->exists();
}

// What `pointer` points to, or else a field at the top whose name differs in upper case alone, as
// in the headers of tables.
bool Find(JsonValue root, std::string_view pointer, JsonValue* value) {
  if (FindExactly(root, pointer, value)) return true;
  const std::string_view name = pointer.substr(std::min<std::size_t>(1, pointer.size()));
  if (name.find_first_of("/~") != name.npos) return false;
  const auto is_alike = [](char a, char b) { return AsciiLower(a) == AsciiLower(b); };
  for (const JsonMember member : root.members()) {
    if (!std::ranges::equal(member.name.Written(), name, is_alike)) continue;
    *value = member.value;
    return true;
  }
  return false;
}

void AppendFields(JsonValue parent, const std::string& path, int levels,
                  std::vector<FieldText>* all) {
  for (const auto [key, value] : parent.members()) {
    FieldText field{.pointer = path + '/'};
    for (const char c : key.Text()) {
      field.pointer += c == '~' ? "~0" : c == '/' ? "~1" : std::string(1, c);
    }
    if (AppendScalar(value, &field.text)) {
      all->push_back(std::move(field));
    } else if (levels > 0) {
      AppendFields(value, field.pointer, levels - 1, all);
    }
  }
}

// Where an event may have its time.
struct TimeSource {
  std::string written;  // as the user wrote it
  std::string pointer;
  std::string clock_pointer;  // empty: the time is one field
  bool is_guess = false;      // the field may be something else, such as a duration
};

std::vector<TimeSource> TimeSourcesOf(const std::string& pointers) {
  std::vector<TimeSource> sources;
  for (const std::string& pointer : SplitPointers(pointers)) {
    const std::size_t plus = pointer.find("+/");
    sources.push_back(
        {pointer, pointer.substr(0, plus), plus == pointer.npos ? "" : pointer.substr(plus + 1)});
  }
  if (pointers != kTimePointer) return sources;
  // The names that collectors know, too.
  for (const char* name : {"/@timestamp", "/time"}) sources.push_back({name, name, "", true});
  sources.push_back({"/_second", "/_second", "", true});  // of an export
  return sources;
}

}  // namespace

Status CheckJsonPointer(std::string_view option, std::string_view pointer) {
  if (!pointer.starts_with('/')) {
    return InvalidArgument("{} '{}' is not a JSON pointer: it must begin with '/'", option,
                           pointer);
  }
  for (std::size_t i = 0; i < pointer.size(); ++i) {
    if (pointer[i] != '~') continue;
    const char next = i + 1 < pointer.size() ? pointer[i + 1] : '\0';
    if (next != '0' && next != '1') {
      return InvalidArgument("{} '{}' is not a JSON pointer: write '~' as ~0", option, pointer);
    }
  }
  return OkStatus();
}

std::vector<std::string> SplitPointers(std::string_view pointers) {
  std::vector<std::string> all;
  while (true) {
    const std::size_t comma = pointers.find(",/");
    all.emplace_back(pointers.substr(0, comma));
    if (comma == pointers.npos) return all;
    pointers.remove_prefix(comma + 1);
  }
}

void MapToName(std::string_view text, std::string* name) {
  name->clear();
  AppendName(text, name);
}

struct EventParser::State {
  explicit State(FieldRules given)
      : rules(std::move(given)),
        time_sources(TimeSourcesOf(rules.time_pointer)),
        times(rules.time_format) {
    if (rules.written.has_value()) times.set_written(*rules.written);
    for (const std::string& time : rules.sample_times) times.Learn(time);
    if (rules.type.has_value()) MapToName(*rules.type, &type);
    if (rules.subtype.has_value()) MapToName(*rules.subtype, &subtype);
  }

  StatusOr<JsonValue> ParseJson(std::string_view text) {
    if (const Status parsed = document.Parse(text); !parsed.ok()) return NotJson(text, parsed);
    const JsonValue root = document.root();
    if (!root.IsObject()) {
      return InvalidArgument("no JSON object: each input record must be an object");
    }
    RETURN_IF_ERROR(Annotate(CheckEventShape(root, {}), "the event's JSON"));
    return root;
  }

  // Sets *value to the field that the result points to; null: the event has no time.
  const TimeSource* FindTimeSource(JsonValue root, JsonValue* value) {
    for (const TimeSource& source : time_sources) {
      if (!Find(root, source.pointer, value)) continue;
      const bool has_other = &source != &time_sources.back() && !time_sources.back().is_guess;
      if (value->type() == JsonType::kNull && has_other) continue;
      if (!source.is_guess) return &source;
      if (SetTimeText(root, source, *value) && times.IsTime(time_text)) return &source;
    }
    return nullptr;
  }

  // False: a part of the time is missing, or is neither a string nor a number.
  bool SetTimeText(JsonValue root, const TimeSource& source, JsonValue value) {
    time_text.clear();
    if (!AppendScalar(value, &time_text)) return false;
    if (source.clock_pointer.empty()) return true;
    // Spreadsheets add midnight to a date.
    if (time_text.ends_with("00:00:00")) time_text.resize(time_text.find_last_of(" T") + 1);
    if (!time_text.ends_with(' ') && !time_text.ends_with('T')) time_text += ' ';
    JsonValue clock;
    return Find(root, source.clock_pointer, &clock) && AppendScalar(clock, &time_text);
  }

  Status FindTime(JsonValue root, EventPlace* place) {
    if (rules.time.has_value()) {
      place->epoch = *rules.time;
      return OkStatus();
    }
    JsonValue value;
    const TimeSource* const source = FindTimeSource(root, &value);
    if (source == nullptr) return InvalidArgument("no field {} for the time", rules.time_pointer);
    const std::optional<std::int64_t> number = NumberIn<std::int64_t>(value);
    const bool is_integer = source->clock_pointer.empty() && number.has_value();
    if (!is_integer && !SetTimeText(root, *source, value)) {
      return InvalidArgument("the time field {} is neither a string nor a number", source->written);
    }
    const StatusOr<std::int64_t> us =
        is_integer ? times.ReadInteger(*number) : times.Read(time_text);
    if (!us.ok()) return Annotate(us.status(), source->written);
    place->epoch = Epoch{static_cast<std::uint64_t>(*us / kSecondUs)};
    place->has_local_time = times.was_local();
    return rules.needs_zone && place->has_local_time ? CheckLocalTime(*source, *us) : OkStatus();
  }

  // A date alone is the same day in every zone.
  Status CheckLocalTime(const TimeSource& source, std::int64_t us) const {
    constexpr std::int64_t kDayUs = 86'400 * kSecondUs;
    const bool is_date = us % kDayUs == 0 && !ContainsClock(time_text);
    if (is_date || absl::AsciiStrToLower(source.written).contains("utc")) return OkStatus();
    return InvalidArgument(
        "{} has a time without a zone, and this machine does not run in UTC: give --zone local, "
        "--zone UTC, or a name such as Europe/Berlin",
        source.written);
  }

  // Of an event whose type is empty or null. Empty: the user has named a field for it.
  std::string TypeAsOnNode() const {
    if (rules.type_pointer != kTypePointer) return {};
    return rules.default_type.empty() ? "event" : rules.default_type;
  }

  // A writer's event may have any `timestamp`, so an export also has its second.
  Status FindTimeOrSecond(JsonValue root, EventPlace* place) {
    Status found = FindTime(root, place);
    if (found.ok() || rules.time_pointer != kTimePointer) return found;
    const auto second = NumberIn<std::uint64_t>(root[kSecondOfExport]);
    if (!second || *second > kMaxEpoch) return found;
    *place = {.epoch = Epoch(*second), .type = {}, .subtype = {}};
    return OkStatus();
  }

  Status FindType(JsonValue root) {
    if (rules.type.has_value()) return OkStatus();
    JsonValue value;
    has_exact_names = FindExactly(root, rules.type_pointer, &value);
    if (!has_exact_names && !Find(root, rules.type_pointer, &value)) {
      type = rules.default_type;
      if (type.empty() && root[kSecondOfExport].exists()) type = TypeAsOnNode();
      if (!type.empty()) return OkStatus();
      return InvalidArgument("no field {} for the type: --type NAME gives all events one",
                             rules.type_pointer);
    }
    RETURN_IF_ERROR(NameOf(value, rules.type_pointer, &type));
    if (type.empty()) type = TypeAsOnNode();
    if (type.empty()) return InvalidArgument("the type field {} is empty", rules.type_pointer);
    return OkStatus();
  }

  Status FindSubtype(JsonValue root) {
    if (rules.subtype.has_value()) return OkStatus();
    subtype.clear();
    JsonValue value;
    const bool found = has_exact_names ? FindExactly(root, rules.subtype_pointer, &value)
                                       : Find(root, rules.subtype_pointer, &value);
    return found ? NameOf(value, rules.subtype_pointer, &subtype) : OkStatus();
  }

  FieldRules rules;
  const std::vector<TimeSource> time_sources;
  TimeReader times;
  std::string time_text;
  std::optional<JsonValue> event;  // the last one
  JsonDocument document;
  std::string type;
  std::string subtype;
  bool has_exact_names = true;  // of the last event: its type is not called TYPE, or the like
};

EventParser::EventParser(FieldRules rules) : state_(std::make_unique<State>(std::move(rules))) {}

EventParser::~EventParser() = default;

StatusOr<EventPlace> EventParser::Parse(std::string_view text) {
  state_->event.reset();
  if (text.size() > kMaxEventBytes) {
    return InvalidArgument("the event has {} bytes; the limit is {}", text.size(), kMaxEventBytes);
  }
  ASSIGN_OR_RETURN(const JsonValue root, state_->ParseJson(text));
  state_->event = root;
  EventPlace place;
  RETURN_IF_ERROR(state_->FindTimeOrSecond(root, &place));
  RETURN_IF_ERROR(state_->FindType(root));
  RETURN_IF_ERROR(state_->FindSubtype(root));
  place.type = state_->type;
  place.subtype = state_->subtype;
  return place;
}

bool EventParser::has_object() const {
  return state_->event.has_value();
}

std::optional<FieldText> EventParser::TimeField() {
  JsonValue value;
  const TimeSource* const source = state_->FindTimeSource(*state_->event, &value);
  if (source == nullptr || !state_->SetTimeText(*state_->event, *source, value))
    return std::nullopt;
  return FieldText{source->written, state_->time_text};
}

std::vector<FieldText> EventParser::Fields() const {
  std::vector<FieldText> all;
  AppendFields(*state_->event, "", 1, &all);
  return all;
}

const TimeReader& EventParser::times() const {
  return state_->times;
}

void EventParser::set_written(std::int64_t seconds) {
  state_->times.set_written(seconds);
}

void EventParser::set_time(Epoch time) {
  if (state_->rules.time.has_value()) state_->rules.time = time;
}

}  // namespace carillon
