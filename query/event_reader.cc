#include "query/event_reader.h"

#include <algorithm>
#include <cstring>

#include "base/ascii.h"
#include "query/json_scanner.h"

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
  std::vector<std::size_t> values;  // that are this itself
  std::vector<std::size_t> spares;  // that are this if they are nothing else
  std::vector<Wanted> inside;
  std::string spelling;  // the one that was met, if it is not `name`
  // What stood in the object last, up to the last name that is wanted: events of one writer are
  // alike. Names that are not wanted only if another object, or a list, is their value.
  struct Step {
    std::string pattern;       // `"name":`
    Wanted* wanted = nullptr;  // null: passed over
  };
  std::vector<Step> steps;
  int luck = 0;      // of following the steps; below 0: not worth it
  int readings = 0;  // of the whole object

  bool IsRead() const { return !values.empty() || !spares.empty(); }

  Wanted* Child(const std::string& child, bool child_folds) {
    for (Wanted& one : inside) {
      if (one.name == child && one.folds == child_folds) return &one;
    }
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
  const std::vector<Wanted> all = in->inside;
  for (Wanted& exact : in->inside) {
    for (const Wanted& folded : all) {
      if (exact.folds || !folded.folds || !EqualFolded(exact.name, folded.name)) continue;
      ShareWith(folded, &exact);
    }
    ShareSpellings(&exact);
  }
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
  const std::optional<Value> number = NumberOf(word);
  if (number) *value = *number;
  return number.has_value();
}

struct EventReader::State {
  Wanted root;
  Scratch scratch;
  std::string ambiguity;

  void Set(const Wanted& wanted, const Value& value, std::span<Value> values) {
    for (const std::size_t i : wanted.values) values[i] = value;
    for (const std::size_t i : wanted.spares) {
      if (values[i].is_null()) values[i] = value;
    }
  }
  bool ReadObject(JsonScanner* json, Wanted* wanted, std::span<Value> values);
  bool ReadAsLast(JsonScanner json, Wanted* wanted, std::span<Value> values);
  bool ReadList(JsonScanner* json, Wanted* wanted, std::span<Value> values);
  bool ReadValue(JsonScanner* json, Wanted* wanted, std::span<Value> values);
  bool PassValue(JsonScanner* json, Wanted* wanted, std::span<Value> values);
  Wanted* Match(std::string_view key, std::vector<Wanted>* among);
};

EventReader::EventReader(std::vector<FieldPath> paths) : state_(std::make_unique<State>()) {
  for (std::size_t i = 0; i < paths.size(); ++i) {
    Wanted* wanted = &state_->root;
    for (const std::string& part : paths[i].parts) wanted = wanted->Child(part, paths[i].folds);
    wanted->values.push_back(i);
    if (paths[i].folds && paths[i].parts.size() == 1) {
      AddSplits(paths[i].parts[0], kMaxSplits, i, &state_->root);
    }
  }
  ShareSpellings(&state_->root);
}
EventReader::~EventReader() = default;
EventReader::EventReader(EventReader&&) noexcept = default;

Status EventReader::Ambiguity() const {
  return state_->ambiguity.empty() ? OkStatus() : InvalidArgument("{}", state_->ambiguity);
}

Wanted* EventReader::State::Match(std::string_view key, std::vector<Wanted>* among) {
  Wanted* folded = nullptr;
  for (Wanted& one : *among) {
    if (one.name.size() != key.size()) continue;
    const bool is_same = std::memcmp(one.name.data(), key.data(), key.size()) == 0;
    if (is_same && !one.folds) return &one;
    if (is_same || (one.folds && EqualFolded(one.name, key))) folded = &one;
  }
  if (folded == nullptr) return nullptr;
  if (folded->spelling.empty()) folded->spelling = key;
  if (folded->spelling != key && ambiguity.empty()) {
    ambiguity =
        fmt::format("{} is spelled '{}' in some events and '{}' in others: write \"{}\" or \"{}\"",
                    folded->name, folded->spelling, key, folded->spelling, key);
  }
  return folded;
}

// May end inside an object of which all that is wanted was found.
bool EventReader::State::ReadValue(JsonScanner* json, Wanted* wanted, std::span<Value> values) {
  const char first = json->Peek();
  const bool is_nested = first == '{' || first == '[';
  if (!is_nested) {
    if (!wanted->IsRead()) return json->Skip();
    Value value;
    if (!TakeScalar(json, &scratch, &value)) return false;
    Set(*wanted, value, values);
    return true;
  }
  if (wanted->IsRead()) {
    JsonScanner whole = *json;
    const char* const begin = whole.at();
    if (!whole.Skip()) return false;
    const auto size = static_cast<std::size_t>(whole.at() - begin);
    Set(*wanted, Value::Json({begin, size}), values);
  }
  if (wanted->inside.empty()) return json->Skip();
  return first == '{' ? ReadObject(json, wanted, values) : ReadList(json, wanted, values);
}

// Reads it, if it is wanted, and ends behind it.
bool EventReader::State::PassValue(JsonScanner* json, Wanted* wanted, std::span<Value> values) {
  if (wanted == nullptr) return json->Skip();
  if (wanted->inside.empty()) return ReadValue(json, wanted, values);
  JsonScanner inside = *json;
  return ReadValue(&inside, wanted, values) && json->Skip();
}

// Looks for the names where they stood in the event before, and at nothing else.
bool EventReader::State::ReadAsLast(JsonScanner json, Wanted* wanted, std::span<Value> values) {
  if (!json.Take('{')) return false;
  for (const Wanted::Step& step : wanted->steps) {
    if (!json.SeekName(step.pattern)) return false;
    if (&step == &wanted->steps.back()) return ReadValue(&json, step.wanted, values);
    if (!PassValue(&json, step.wanted, values)) return false;
  }
  return false;
}

// Ends behind the object, unless all that is wanted was found before.
bool EventReader::State::ReadObject(JsonScanner* json, Wanted* wanted, std::span<Value> values) {
  constexpr int kLearnEvery = 16;
  constexpr int kMaxLuck = 8;
  constexpr int kBadLuck = -64;
  if (!wanted->steps.empty() && ++wanted->luck > 0) {
    if (ReadAsLast(*json, wanted, values)) {
      wanted->luck = std::min(wanted->luck, kMaxLuck);
      return true;
    }
    wanted->luck -= kMaxLuck / 2;
    if (wanted->luck <= 0) wanted->luck = kBadLuck;
  }
  if (!json->Take('{')) return false;
  if (json->Take('}')) return true;
  // Steps are written down now and then: that costs more than reading.
  const bool learns = wanted->readings++ % kLearnEvery == 0;
  std::vector<Wanted::Step> steps;
  std::size_t found = 0;
  std::size_t last = 0;  // steps up to the last wanted name
  do {
    std::string_view key;
    bool has_escapes = false;
    if (!json->TakeString(&key, &has_escapes) || !json->Take(':')) return false;
    const std::string_view written = key;
    if (has_escapes) {
      std::string* plain = scratch.New();
      AppendUnescaped(key, plain);
      key = *plain;
    }
    Wanted* const one = Match(key, &wanted->inside);
    const char first = json->Peek();
    if (learns && !key.empty() && (one != nullptr || first == '{' || first == '[')) {
      steps.push_back({fmt::format("\"{}\":", written), one});
    }
    if (one != nullptr) {
      found += key.empty() ? 0 : 1;  // nothing looks for an empty name
      last = steps.size();
    }
    if (!PassValue(json, one, values)) return false;
  } while (json->Take(','));
  if (learns && found == wanted->inside.size()) {
    steps.resize(last);
    wanted->steps = std::move(steps);
    wanted->luck = 0;
  }
  return json->Take('}');
}

bool EventReader::State::ReadList(JsonScanner* json, Wanted* wanted, std::span<Value> values) {
  if (!json->Take('[')) return false;
  if (json->Take(']')) return true;
  std::size_t number = 0;
  do {
    Wanted* const one = Match(std::to_string(number++), &wanted->inside);
    if (!PassValue(json, one, values)) return false;
  } while (json->Take(','));
  return json->Take(']');
}

bool EventReader::Read(std::string_view event, std::size_t readable, std::span<Value> values) {
  std::fill(values.begin(), values.end(), Value::Null());
  state_->scratch.Clear();
  JsonScanner json(event, readable);
  if (state_->ReadObject(&json, &state_->root, values)) return true;
  std::fill(values.begin(), values.end(), Value::Null());
  return false;
}

}  // namespace carillon::sql
