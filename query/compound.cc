#include "query/compound.h"

#include "query/event_reader.h"

namespace carillon::sql {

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
  if (const char first = json_.Peek(); first == '{' || first == '[') {
    const char* const begin = json_.at();
    if (!json_.Skip()) return false;
    value_ = Value::Json({begin, static_cast<std::size_t>(json_.at() - begin)});
  } else if (!TakeScalar(&json_, scratch_, &value_)) {
    return false;
  }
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
