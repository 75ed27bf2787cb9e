#include "query/field_survey.h"

#include <simdjson.h>

#include <algorithm>

namespace carillon {
namespace {

namespace dom = simdjson::dom;

// Quotes are needed where SQL would read another name.
std::string NameInSql(std::string_view name) {
  const bool is_plain = !name.empty() && (name[0] < '0' || name[0] > '9') &&
                        std::all_of(name.begin(), name.end(), [](char c) {
                          return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '_';
                        });
  if (is_plain) return std::string(name);
  std::string quoted = "\"";
  for (const char c : name) quoted += c == '"' ? std::string("\"\"") : std::string(1, c);
  return quoted + "\"";
}

std::string_view KindOfElement(dom::element_type type) {
  switch (type) {
    case dom::element_type::STRING:
      return "text";
    case dom::element_type::INT64:
    case dom::element_type::UINT64:
    case dom::element_type::DOUBLE:
      return "number";
    case dom::element_type::BOOL:
      return "boolean";
    case dom::element_type::ARRAY:
      return "list";
    case dom::element_type::OBJECT:
      return "object";
    case dom::element_type::NULL_VALUE:
      break;
  }
  return "null";
}

std::string ExampleOf(dom::element value) {
  std::string text = simdjson::minify(value);
  if (text.size() <= FieldSurvey::kMaxExample) return text;
  std::size_t cut = FieldSurvey::kMaxExample - 3;
  while (cut > 0 && (static_cast<unsigned char>(text[cut]) & 0xc0) == 0x80) --cut;
  return text.substr(0, cut) + "...";
}

void Note(const std::string& prefix, dom::object object,
          std::map<std::string, FieldSurvey::Field>* fields) {
  for (const dom::key_value_pair& member : object) {
    const std::string path = prefix + NameInSql(member.key);
    dom::object inside;
    if (member.value.get(inside) == simdjson::SUCCESS && inside.size() > 0) {
      Note(path + ".", inside, fields);
      continue;
    }
    if (fields->size() >= FieldSurvey::kMaxFields && !fields->contains(path)) continue;
    FieldSurvey::Field& field = (*fields)[path];
    field.kinds.emplace(KindOfElement(member.value.type()));
    field.has_fraction = field.has_fraction || member.value.type() == dom::element_type::DOUBLE ||
                         member.value.type() == dom::element_type::UINT64;  // beyond int64
    if (field.events++ == 0) field.example = ExampleOf(member.value);
  }
}

}  // namespace

struct FieldSurvey::Parser {
  dom::parser json;
};

FieldSurvey::FieldSurvey() : parser_(std::make_unique<Parser>()) {}
FieldSurvey::~FieldSurvey() = default;

void FieldSurvey::Add(std::string_view event) {
  ++events_;
  dom::object object;
  if (parser_->json.parse(event).get(object) == simdjson::SUCCESS) Note("", object, &fields_);
}

}  // namespace carillon
