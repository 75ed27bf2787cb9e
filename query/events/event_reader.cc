#include "query/events/event_reader.h"

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <ranges>
#include <utility>

#include <absl/strings/ascii.h>

#include "base/text/ascii.h"
#include "base/text/json_escapes.h"
#include "query/events/log_columns.h"
#include "query/values/dotted_name.h"
#include "query/values/json_number.h"
#include "query/values/json_scanner.h"
#include "query/values/json_text.h"
#include "query/values/member_finder.h"

namespace carillon::sql {

bool EqualFolded(std::string_view a, std::string_view b) {
  return a.size() == b.size() && std::equal(a.begin(), a.end(), b.begin(), [](char x, char y) {
           return AsciiLower(x) == AsciiLower(y);
         });
}

namespace {

// What is wanted of an object, or of a list, by name.
struct Wanted {
  std::string name;
  bool folds = false;
  bool is_key = false;              // it is part of a nested name: the exact spelling wins
  std::vector<std::size_t> values;  // that are this itself
  std::vector<std::size_t> spares;  // that are this if they are nothing else
  std::vector<Wanted> inside;
  std::string spelling;  // the one that was met, if it is not `name`
  // The rest is derived from `inside`, by Prepare.
  // By the low 5 bits of a name's first byte, which ignore its case: a bit for each size of a name.
  std::array<std::uint64_t, 32> sizes = {};
  std::uint64_t all_sizes = 0;             // as ForEachMember takes them
  bool has_long_key = false;               // too long for `all_sizes`
  std::size_t needed = 0;                  // of `inside`, those that have values
  std::vector<std::size_t> spares_inside;  // at any depth
  bool has_values = false;                 // here or at any depth
  const Wanted* parent = nullptr;
  std::uint64_t met_in = 0;  // the last event that has it
  bool is_settled = false;   // in that event, no later member can replace it
  std::map<std::string, std::vector<std::size_t>> by_folded_name;  // positions in `inside`

  static std::size_t IndexOf(std::string_view name) {
    return name.empty() ? 0 : static_cast<unsigned char>(name[0]) % 32;
  }
  bool MayWant(std::string_view key) const {
    return (sizes[IndexOf(key)] >> key.size() % 64 & 1) != 0;
  }
  void AllowKey(std::string_view key) {
    sizes[IndexOf(key)] |= std::uint64_t{1} << key.size() % 64;
    has_long_key = has_long_key || key.size() >= 64;
  }
  bool IsRead() const { return !values.empty() || !spares.empty(); }

  Wanted* Child(const std::string& child, bool child_folds) {
    std::vector<std::size_t>& alike = by_folded_name[absl::AsciiStrToLower(child)];
    for (const std::size_t i : alike) {
      if (inside[i].name == child && inside[i].folds == child_folds) return &inside[i];
    }
    alike.push_back(inside.size());
    inside.push_back({.name = child, .folds = child_folds});
    return &inside.back();
  }
};

// "a_b_c" may also be c in b in a, and so on.
void AddSplits(const std::string& name, int splits, std::size_t value, Wanted* in) {
  std::size_t at = name.find('_', 1);
  for (int i = 0; i < splits && at != std::string::npos && at + 1 < name.size(); ++i) {
    Wanted* const outer = in->Child(name.substr(0, at), true);
    const std::string rest = name.substr(at + 1);
    outer->Child(rest, true)->spares.push_back(value);
    AddSplits(rest, splits - i - 1, value, outer);
    at = name.find('_', at + 1);
  }
}

// What is wanted of `from` is also wanted of `to`, which is met first.
void ShareWith(const Wanted& from, Wanted* to) {
  to->spares.insert(to->spares.end(), from.values.begin(), from.values.end());
  to->spares.insert(to->spares.end(), from.spares.begin(), from.spares.end());
  for (const Wanted& one : from.inside) ShareWith(one, to->Child(one.name, one.folds));
}

// What is wanted as "userId" and as userid is one value, read once: by its exact name.
void ShareSpellings(Wanted* in) {
  for (const auto& [name, alike] : in->by_folded_name) {
    for (const auto [exact, folded] : std::views::cartesian_product(alike, alike)) {
      if (in->inside[exact].folds || !in->inside[folded].folds) continue;
      ShareWith(in->inside[folded], &in->inside[exact]);
    }
  }
  for (Wanted& one : in->inside) ShareSpellings(&one);
}

void Prepare(Wanted* wanted) {
  wanted->has_values = !wanted->values.empty();
  std::vector<std::size_t>& spares = wanted->spares_inside;
  for (Wanted& one : wanted->inside) {
    one.parent = wanted;
    one.is_key = one.is_key || wanted->parent != nullptr;
    Prepare(&one);
    wanted->AllowKey(one.name);
    wanted->needed += one.has_values ? 1 : 0;
    wanted->has_values = wanted->has_values || one.has_values;
    spares.insert(spares.end(), one.spares.begin(), one.spares.end());
    spares.insert(spares.end(), one.spares_inside.begin(), one.spares_inside.end());
  }
  if (!wanted->has_long_key) {
    for (const std::uint64_t sizes : wanted->sizes) wanted->all_sizes |= sizes;
  }
}

// Takes back what was read for `wanted` in this event.
void ForgetValues(Wanted* wanted, std::span<Value> values) {
  wanted->met_in = 0;
  for (const std::size_t i : wanted->values) values[i] = Value::Null();
  for (Wanted& one : wanted->inside) ForgetValues(&one, values);
}

// The quoted name that matches only `key` in the object `in`.
std::string ExactNameOf(const Wanted& in, std::string_view key) {
  std::string name;
  if (in.parent != nullptr) {
    name = ExactNameOf(*in.parent, in.spelling.empty() ? in.name : in.spelling) + ".";
  }
  name.push_back('"');
  for (const char c : key) name.append(c == '"' ? 2 : 1, c);
  return name + '"';
}

}  // namespace

bool TakeScalar(JsonScanner* json, Scratch* scratch, Value* value) {
  if (json->Peek() == '"') {
    std::string_view text;
    bool has_escapes = false;
    if (!json->TakeString(&text, &has_escapes)) return false;
    if (has_escapes) {
      std::string* plain = scratch->New();
      AppendUnescaped(text, plain);
      text = *plain;
    }
    *value = Value::Text(text);
    return true;
  }
  const std::string_view word = json->TakeWord();
  if (word == "null") return true;
  if (word == "true" || word == "false") {
    *value = Value::Bool(word == "true");
    return true;
  }
  if (const std::optional<Value> number = NumberOf(word)) {
    *value = *number;
    return true;
  }
  const std::optional<Value> beyond = NumberBeyondDouble(word);
  if (!beyond) return false;
  *value = *beyond;
  if (value->is_null()) scratch->Warn(OverflowWarning({}), 1);
  return true;
}

struct EventReader::State {
  // Only an event that lacks the exact path, and has a key that begins the name, is read again.
  struct Dotted {
    DottedName name;
    std::size_t value = 0;
    std::uint64_t begun_in = 0;  // the last event with such a key
  };
  Wanted root;
  std::vector<Dotted> dotted;
  std::vector<std::pair<std::size_t, LogColumn>> log_columns;  // and the index of each value
  std::optional<LogColumnReader> log_reader;                   // if there are any
  Scratch scratch;
  std::string ambiguity;
  bool is_ambiguity_of_keys = true;
  std::vector<std::uint32_t> met;  // by path: 1 once an event had it
  std::uint64_t events = 0;
  const char* end = nullptr;  // of the event
  const char* readable_end = nullptr;

  JsonScanner ScannerAt(const char* at) const {
    return {{at, static_cast<std::size_t>(end - at)}, static_cast<std::size_t>(readable_end - at)};
  }

  void Set(const Wanted& wanted, const Value& value, std::span<Value> values) {
    for (const std::size_t i : wanted.values) {
      values[i] = value;
      met[i] = 1;
    }
    for (const std::size_t i : wanted.spares) {
      if (values[i].is_null()) values[i] = value;
      met[i] = 1;
    }
  }
  void AddDotted(const FieldPath& path, std::size_t value);
  bool ReadDotted(std::string_view event, std::span<Value> values);
  void ComputeLogColumns(std::string_view event, std::span<Value> values);
  bool TakeValue(JsonScanner json, Value* value);
  bool ReadObject(const char* begin, Wanted* wanted, std::span<Value> values);
  bool ReadList(JsonScanner json, Wanted* wanted, std::span<Value> values);
  bool ReadValue(JsonScanner json, Wanted* wanted, std::span<Value> values);
  Wanted* Match(std::string_view key, std::vector<Wanted>* among);
};

EventReader::EventReader(std::vector<FieldPath> paths) : state_(std::make_unique<State>()) {
  state_->met.resize(paths.size());
  for (std::size_t i = 0; i < paths.size(); ++i) {
    if (const std::optional<LogColumn> column = LogColumnAt(paths[i].parts)) {
      state_->log_columns.emplace_back(i, *column);
      state_->met[i] = 1;
      paths[i] = OwnFieldOf(std::move(paths[i]));
    }
    Wanted* wanted = &state_->root;
    for (const std::string& part : paths[i].parts) {
      wanted = wanted->Child(part, paths[i].folds);
      wanted->is_key = wanted->is_key || paths[i].is_exact;
    }
    wanted->values.push_back(i);
    if (paths[i].is_dotted()) state_->AddDotted(paths[i], i);
    if (paths[i].folds && paths[i].parts.size() == 1) {
      AddSplits(paths[i].parts[0], kMaxSplits, i, &state_->root);
    }
  }
  ShareSpellings(&state_->root);
  Prepare(&state_->root);
  if (!state_->log_columns.empty()) state_->log_reader.emplace();
}
EventReader::~EventReader() = default;
EventReader::EventReader(EventReader&&) noexcept = default;

bool EventReader::HasMet(std::size_t path) const {
  return state_->met[path] != 0;
}

Status EventReader::Ambiguity() const {
  return state_->ambiguity.empty() ? OkStatus() : InvalidArgument("{}", state_->ambiguity);
}

bool EventReader::IsAmbiguityOfKeys() const {
  return state_->is_ambiguity_of_keys;
}

Wanted* EventReader::State::Match(std::string_view key, std::vector<Wanted>* among) {
  Wanted* folded = nullptr;
  for (Wanted& one : *among) {
    if (one.name.size() != key.size()) continue;
    const bool is_same = one.name == key;
    if (is_same && !one.folds) return &one;
    if (is_same || (one.folds && EqualFolded(one.name, key))) folded = &one;
  }
  if (folded == nullptr) return nullptr;
  if (folded->spelling.empty()) folded->spelling = key;
  if (folded->spelling == key) return folded;
  if (ambiguity.empty() || (is_ambiguity_of_keys && !folded->is_key)) {
    const std::string_view met = folded->spelling;
    const std::string_view first = std::max(met, key);  // whichever came first
    const std::string_view second = std::min(met, key);
    is_ambiguity_of_keys = folded->is_key;
    ambiguity = fmt::format("{} matches keys that differ in case; write {} or {} for one of them",
                            folded->name, ExactNameOf(*folded->parent, first),
                            ExactNameOf(*folded->parent, second));
  }
  return folded;
}

void EventReader::State::AddDotted(const FieldPath& path, std::size_t value) {
  dotted.push_back({.name = DottedName(path.parts, path.folds), .value = value});
  const std::string_view name = dotted.back().name.text();
  for (std::size_t size = 0; size <= name.size(); ++size) {
    if (size == name.size() || name[size] == '.') root.AllowKey(name.substr(0, size));
  }
}

bool EventReader::State::ReadDotted(std::string_view event, std::span<Value> values) {
  for (const Dotted& one : dotted) {
    Value& value = values[one.value];
    if (one.begun_in != events || !value.is_null() || IsOverflow(value)) continue;
    const std::string_view json = one.name.FindIn(event);
    if (json.empty()) continue;
    met[one.value] = 1;
    if (!TakeValue({json, json.size()}, &value)) return false;
  }
  return true;
}

void EventReader::State::ComputeLogColumns(std::string_view event, std::span<Value> values) {
  if (!log_reader.has_value()) return;
  log_reader->Begin(event);
  for (const auto& [index, column] : log_columns) {
    if (values[index].is_null()) values[index] = log_reader->Get(column);
  }
}

inline bool EventReader::State::TakeValue(JsonScanner json, Value* value) {
  const char first = json.Peek();
  if (first != '{' && first != '[') {
    if (!TakeScalar(&json, &scratch, value)) return false;
    if (value->is_null() && first != 'n') *value = OverflowNull();
    return true;
  }
  const char* const begin = json.at();
  if (!json.Skip()) return false;
  *value = NormalField(Value::Json({begin, json.at()}), &scratch);
  return true;
}

bool EventReader::State::ReadValue(JsonScanner json, Wanted* wanted, std::span<Value> values) {
  if (wanted->IsRead()) {
    Value value;
    if (!TakeValue(json, &value)) return false;
    Set(*wanted, value, values);
  }
  if (wanted->inside.empty()) return true;
  const char first = json.Peek();
  if (first != '{' && first != '[') return true;
  return first == '{' ? ReadObject(json.at(), wanted, values) : ReadList(json, wanted, values);
}

// Stops when no later member can change a value. So the first of a repeated name must count.
bool EventReader::State::ReadObject(const char* begin, Wanted* wanted, std::span<Value> values) {
  // Some events are read to their end, to notice a second spelling of a name.
  constexpr std::uint64_t kReadAllEvery = 64;
  const bool reads_all = events % kReadAllEvery == 1;
  std::size_t missing = wanted->needed;
  bool is_sound = true;
  const auto is_found = [&](std::size_t value) { return !values[value].is_null(); };
  const auto read = [&](std::string_view key, const char* value) {
    for (Dotted& other : dotted) {
      if (wanted == &root && other.name.HasKeyAt(0, key)) other.begun_in = events;
    }
    Wanted* const one = Match(key, &wanted->inside);
    if (one == nullptr) return true;
    const bool settles = !one->is_key || one->name == key;
    if (one->met_in == events) {
      if (one->is_settled || !settles) return true;
      ForgetValues(one, values);
    }
    one->met_in = events;
    one->is_settled = settles;
    is_sound = ReadValue(ScannerAt(value), one, values);
    if (one->has_values && settles) --missing;
    return is_sound &&
           (missing > 0 || reads_all || !std::ranges::all_of(wanted->spares_inside, is_found));
  };
  const bool ends = ForEachMember({begin, end}, readable_end, wanted->all_sizes,
                                  [&](std::string_view key, bool has_escapes, const char* value) {
                                    if (has_escapes) {
                                      std::string* const plain = scratch.New();
                                      AppendUnescaped(key, plain);
                                      key = *plain;
                                    }
                                    return !wanted->MayWant(key) || read(key, value);
                                  });
  return ends && is_sound;
}

bool EventReader::State::ReadList(JsonScanner json, Wanted* wanted, std::span<Value> values) {
  if (!json.Take('[')) return false;
  if (json.Take(']')) return true;
  std::size_t number = 0;
  do {
    Wanted* const one = Match(std::to_string(number++), &wanted->inside);
    if ((one != nullptr && !ReadValue(json, one, values)) || !json.Skip()) return false;
  } while (json.Take(','));
  return json.Take(']');
}

bool EventReader::Read(std::string_view event, std::size_t readable, std::span<Value> values) {
  std::fill(values.begin(), values.end(), Value::Null());
  State& state = *state_;
  state.scratch.Clear();
  ++state.events;
  state.end = event.data() + event.size();
  state.readable_end = event.data() + readable;
  JsonScanner json(event, readable);
  while (!event.empty() && event.back() != '}' && event.back() <= ' ') event.remove_suffix(1);
  if (json.Peek() != '{' || !event.ends_with('}')) return false;
  if (state.root.inside.empty()) return true;
  if (state.ReadObject(json.at(), &state.root, values) && state.ReadDotted(event, values)) {
    state.ComputeLogColumns(event, values);
    return true;
  }
  std::fill(values.begin(), values.end(), Value::Null());
  return false;
}

}  // namespace carillon::sql
