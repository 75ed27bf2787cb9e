#include "tools/carillon/input/event_parser.h"

#include <algorithm>

#include <simdjson.h>

#include "base/check.h"
#include "base/chunk/chunk_codec.h"
#include "base/event_name.h"
#include "tools/carillon/input/long_numbers.h"
#include "tools/carillon/input/stream_buffer.h"

namespace carillon {
namespace {

using simdjson::dom::element;
using simdjson::dom::element_type;

constexpr std::int64_t kExactInDouble = std::int64_t{1} << 53;
constexpr std::size_t kFirstCapacity = 64 << 10;

Status NotJson(simdjson::error_code error) {
  if (error == simdjson::DEPTH_ERROR) {
    return InvalidArgument("nested deeper than {} levels", kMaxEventDepth);
  }
  if (error == simdjson::UTF8_ERROR) {
    return InvalidArgument("not in UTF-8: iconv -f WINDOWS-1252 -t UTF-8 FILE, or the like, first");
  }
  return InvalidArgument("no JSON: {}", simdjson::error_message(error));
}

StatusOr<Epoch> TimeOf(const element& value, const TimeFormat& format, std::string_view pointer,
                       bool* is_local) {
  std::string_view text;
  std::int64_t integer = 0;
  double number = 0;
  StatusOr<Epoch> epoch = Epoch{};
  if (value.get_string().get(text) == simdjson::SUCCESS) {
    epoch = ParseTimeText(format, text, is_local);
  } else if (value.get_int64().get(integer) == simdjson::SUCCESS && integer > kExactInDouble) {
    epoch = ParseTimeText(format, fmt::format("{}", integer));
  } else if (value.get_double().get(number) == simdjson::SUCCESS) {
    epoch = ParseTimeNumber(format, number);
  } else {
    return InvalidArgument("{} is neither a text nor a number", pointer);
  }
  if (!epoch.ok()) return Annotate(epoch.status(), pointer);
  return epoch;
}

// A text, or an integer or a bool as text.
Status NameOf(const element& value, std::string_view pointer, std::string* name) {
  std::string_view text;
  std::int64_t integer = 0;
  bool boolean = false;
  if (value.get_string().get(text) == simdjson::SUCCESS) {
    MapToName(text, name);
  } else if (value.get_int64().get(integer) == simdjson::SUCCESS) {
    MapToName(fmt::format("{}", integer), name);
  } else if (value.get_bool().get(boolean) == simdjson::SUCCESS) {
    *name = boolean ? "true" : "false";
  } else {
    return InvalidArgument("{} is no text", pointer);
  }
  return OkStatus();
}

bool FindExactly(const element& root, std::string_view pointer, element* value) {
  return root.at_pointer(pointer).get(*value) == simdjson::SUCCESS;
}

// What `pointer` points to, or else a field at the top whose name differs in upper case alone, as
// in the headers of tables.
bool Find(const element& root, std::string_view pointer, element* value) {
  if (FindExactly(root, pointer, value)) return true;
  const std::string_view name = pointer.substr(std::min<std::size_t>(1, pointer.size()));
  return name.find_first_of("/~") == name.npos &&
         root.get_object().at_key_case_insensitive(name).get(*value) == simdjson::SUCCESS;
}

// Whether `value` is a time of these decades.
bool LooksLikeTime(const element& value) {
  const bool may_be = value.is_string() || value.is_number();
  const StatusOr<Epoch> time =
      may_be ? TimeOf(value, TimeFormat{}, "", nullptr) : InvalidArgument("neither");
  return time.ok() && time->value() >= kYear2000 && time->value() < kYear2100;
}

// The first field that looks like a time, at the top or one level below; empty: none.
std::string FindLikelyTime(const element& parent, const std::string& path, int levels) {
  simdjson::dom::object fields;
  if (parent.get_object().get(fields) != simdjson::SUCCESS) return {};
  for (const auto& [key, value] : fields) {
    std::string pointer = path + '/';
    for (const char c : key) {
      pointer += c == '~' ? "~0" : c == '/' ? "~1" : std::string(1, c);
    }
    if (LooksLikeTime(value)) return pointer;
    if (levels == 0 || !value.is_object()) continue;
    if (std::string below = FindLikelyTime(value, pointer, levels - 1); !below.empty()) {
      return below;
    }
  }
  return {};
}

}  // namespace

Status CheckJsonPointer(std::string_view option, std::string_view pointer) {
  if (!pointer.starts_with('/')) {
    return InvalidArgument("{} '{}' is no JSON pointer: it begins with '/'", option, pointer);
  }
  for (std::size_t i = 0; i < pointer.size(); ++i) {
    if (pointer[i] != '~') continue;
    const char next = i + 1 < pointer.size() ? pointer[i + 1] : '\0';
    if (next != '0' && next != '1') {
      return InvalidArgument("{} '{}' is no JSON pointer: '~' is written ~0", option, pointer);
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
      : rules(std::move(given)), time_pointers(SplitPointers(rules.time_pointer)) {
    if (rules.type.has_value()) MapToName(*rules.type, &type);
    if (rules.subtype.has_value()) MapToName(*rules.subtype, &subtype);
  }

  // Room for `size` bytes, with the depth's limit.
  void Reserve(std::size_t size) {
    if (parser.capacity() >= size && parser.max_depth() == kMaxEventDepth) return;
    const std::size_t capacity = std::max(2 * size, kFirstCapacity);
    CHECK(parser.allocate(capacity, kMaxEventDepth) == simdjson::SUCCESS);
  }

  StatusOr<element> ParseJson(std::string_view text) {
    Reserve(text.size());
    element root;
    auto error = parser.parse(text.data(), text.size(), false).get(root);
    if (error != simdjson::SUCCESS) {  // its versions have different codes for this:
      // Perhaps a number is only too long for 64 bits, which is none of our business.
      if (!BlankLongNumbers(text, &blanked)) return NotJson(error);
      const std::size_t size = blanked.size();
      blanked.resize(size + kTextPadding);
      error = parser.parse(blanked.data(), size, false).get(root);
    }
    if (error != simdjson::SUCCESS) return NotJson(error);
    if (root.type() != element_type::OBJECT) return InvalidArgument("no JSON object");
    return root;
  }

  bool HasType(const element& root) const {
    element value;
    return rules.type.has_value() || Find(root, rules.type_pointer, &value);
  }

  Status FindTime(const element& root, EventPlace* place) const {
    if (rules.time.has_value()) {
      place->epoch = *rules.time;
      return OkStatus();
    }
    for (const std::string& pointer : time_pointers) {
      element value;
      if (!Find(root, pointer, &value)) continue;
      if (value.is_null() && &pointer != &time_pointers.back()) continue;
      ASSIGN_OR_RETURN(place->epoch,
                       TimeOf(value, rules.time_format, pointer, &place->has_local_time));
      return OkStatus();
    }
    // The names that collectors know, too; what is no time there is something else.
    for (const std::string_view pointer : {"/@timestamp", "/time"}) {
      element value;
      if (rules.time_pointer != kTimePointer || !Find(root, pointer, &value)) continue;
      if (!LooksLikeTime(value)) continue;
      ASSIGN_OR_RETURN(place->epoch,
                       TimeOf(value, rules.time_format, pointer, &place->has_local_time));
      return OkStatus();
    }
    const std::string likely = FindLikelyTime(root, "", 1);
    return InvalidArgument("no field {} for the time: {}{}", rules.time_pointer,
                           likely.empty() ? "--time now gives all events one"
                                          : fmt::format("try --time-field {}", likely),
                           HasType(root) ? "" : "; nor one for the type: --type NAME");
  }

  Status FindType(const element& root) {
    if (rules.type.has_value()) return OkStatus();
    element value;
    has_exact_names = FindExactly(root, rules.type_pointer, &value);
    if (!has_exact_names && !Find(root, rules.type_pointer, &value)) {
      return InvalidArgument("no field {} for the type: --type NAME gives all events one",
                             rules.type_pointer);
    }
    RETURN_IF_ERROR(NameOf(value, rules.type_pointer, &type));
    if (type.empty()) return InvalidArgument("{} is empty", rules.type_pointer);
    return OkStatus();
  }

  Status FindSubtype(const element& root) {
    if (rules.subtype.has_value()) return OkStatus();
    subtype.clear();
    element value;
    const bool found = has_exact_names ? FindExactly(root, rules.subtype_pointer, &value)
                                       : Find(root, rules.subtype_pointer, &value);
    return found && !value.is_null() ? NameOf(value, rules.subtype_pointer, &subtype) : OkStatus();
  }

  const FieldRules rules;
  const std::vector<std::string> time_pointers;
  simdjson::dom::parser parser;
  std::string blanked;
  std::string type;
  std::string subtype;
  bool has_exact_names = true;  // of the last event: its type is not called TYPE, or the like
};

EventParser::EventParser(FieldRules rules) : state_(std::make_unique<State>(std::move(rules))) {}

EventParser::~EventParser() = default;

StatusOr<EventPlace> EventParser::Parse(std::string_view text) {
  if (text.size() > kMaxEventBytes) {
    return InvalidArgument("an event of {} bytes, at most {} are taken", text.size(),
                           kMaxEventBytes);
  }
  ASSIGN_OR_RETURN(const element root, state_->ParseJson(text));
  EventPlace place;
  RETURN_IF_ERROR(state_->FindTime(root, &place));
  RETURN_IF_ERROR(state_->FindType(root));
  RETURN_IF_ERROR(state_->FindSubtype(root));
  place.type = state_->type;
  place.subtype = state_->subtype;
  return place;
}

}  // namespace carillon
