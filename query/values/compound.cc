#include "query/values/compound.h"

#include <map>
#include <optional>
#include <utility>

#include "query/events/event_reader.h"
#include "query/values/json_text.h"

namespace carillon::sql {
namespace {

void AppendCanonical(const Value& value, int depth, std::string* out);

void AppendSortedObject(std::span<const Value> pairs, int depth, std::string* out) {
  std::map<std::pair<std::size_t, std::string_view>, Value> members;  // shorter keys first
  for (std::size_t i = 0; i + 1 < pairs.size(); i += 2) {
    members.try_emplace({pairs[i].text.size(), pairs[i].text}, pairs[i + 1]);
  }
  out->push_back('{');
  std::string_view between;
  for (const auto& [key, value] : members) {
    out->append(std::exchange(between, ", "));
    AppendJson(Value::Text(key.second), out);
    out->append(": ");
    AppendCanonical(value, depth + 1, out);
  }
  out->push_back('}');
}

void AppendCanonical(const Value& value, int depth, std::string* out) {
  constexpr int kMaxDepth = 64;  // below it the text stays
  if (!(IsArray(value) || IsObject(value)) || depth >= kMaxDepth) return AppendJson(value, out);
  Scratch texts;
  std::vector<Value> members;
  for (Members member(value, &texts); member.Next();) {
    if (IsObject(value)) members.push_back(Value::Text(member.key()));
    // A number beyond the range of a double reads as null, but must not equal one.
    members.push_back(member.value().is_null() ? Value::Json(member.text()) : member.value());
  }
  if (IsObject(value)) return AppendSortedObject(members, depth, out);
  out->push_back('[');
  for (const Value& element : members) {
    if (&element != members.data()) out->append(", ");
    AppendCanonical(element, depth + 1, out);
  }
  out->push_back(']');
}

}  // namespace

Members::Members(const Value& of, Scratch* scratch)
    : json_(of.text, of.text.size()), scratch_(scratch), is_object_(IsObject(of)) {
  has_more_ = of.kind == Kind::kJson && json_.Take(is_object_ ? '{' : '[') &&
              !json_.Take(is_object_ ? '}' : ']');
}

bool Members::Next() {
  if (!has_more_) return false;
  has_more_ = false;
  if (is_object_) {
    Value key;
    if (!TakeScalar(&json_, scratch_, &key) || !json_.Take(':')) return false;
    key_ = key.text;
  }
  value_ = Value::Null();
  const char first = json_.Peek();
  const char* const begin = json_.at();
  if (first == '{' || first == '[') {
    if (!json_.Skip()) return false;
    value_ = NormalJson(Value::Json({begin, json_.at()}), scratch_);
  } else if (!TakeScalar(&json_, scratch_, &value_)) {
    return false;
  }
  text_ = {begin, json_.at()};
  has_more_ = json_.Take(',');
  return true;
}

Value ArrayOf(std::span<const Value> elements, Scratch* scratch) {
  std::string* json = scratch->New();
  json->push_back('[');
  for (const Value& element : elements) {
    if (json->size() > scratch->room()) break;
    if (json->size() > 1) json->push_back(',');
    AppendJson(element, json);
  }
  return Value::Json(json->append("]"));
}

Value PackRow(std::span<const Value> values, Scratch* scratch) {
  std::string* bytes = scratch->New();
  for (const Value& value : values) {
    if (bytes->size() <= scratch->room()) Encode(value, bytes);
  }
  return Value::Text(*bytes);
}

void AppendMembers(const Value& of, Scratch* scratch, std::vector<Value>* out) {
  for (Members members(of, scratch); members.Next();) {
    if (IsObject(of)) out->push_back(Value::Text(members.key()));
    out->push_back(members.value());
  }
}

std::string CanonicalJson(std::string_view json) {
  Scratch scratch;
  const std::optional<Value> value = ValueOfJson(json, &scratch);
  if (!value) return std::string(json);
  std::string canonical;
  AppendCanonical(*value, 0, &canonical);
  return canonical;
}

Value ObjectOf(std::span<const Value> pairs, Scratch* scratch) {
  std::string* json = scratch->New();
  AppendSortedObject(pairs, 0, json);
  return Value::Json(*json);
}

Value MergeJson(const Value& a, const Value& b, Scratch* scratch) {
  std::vector<Value> members;
  if (IsObject(a) && IsObject(b)) {
    AppendMembers(b, scratch, &members);
    AppendMembers(a, scratch, &members);
    return ObjectOf(members, scratch);
  }
  for (const Value& side : {a, b}) {
    if (IsArray(side)) {
      AppendMembers(side, scratch, &members);
    } else {
      members.push_back(side);
    }
  }
  return ArrayOf(members, scratch);
}

int CompareBy(char flag, const Value& a, const Value& b) {
  const int bits = flag - '0';
  if (a.is_null() != b.is_null()) return a.is_null() == ((bits & 2) != 0) ? -1 : 1;
  return (bits & 1) != 0 ? Order(b, a) : Order(a, b);
}

int ComparePacked(std::string_view a, std::string_view b) {
  Decoder first(a);
  Decoder second(b);
  const std::string_view flags = Decode(&first).text;
  (void)Decode(&second);  // the same flags
  for (std::size_t i = 0; first.remaining() > 0 && !first.failed(); ++i) {
    const char flag = i < flags.size() ? flags[i] : SortFlag(false, false);
    if (const int order = CompareBy(flag, Decode(&first), Decode(&second)); order != 0) {
      return order;
    }
  }
  return 0;
}

Value PartOfPacked(std::string_view row, std::size_t part) {
  Decoder decoder(row);
  for (std::size_t before = Decode(&decoder).text.size() + part; before > 0 && !decoder.failed();
       --before) {
    (void)Decode(&decoder);
  }
  const Value value = Decode(&decoder);
  return decoder.failed() ? Value::Null() : value;
}

}  // namespace carillon::sql
