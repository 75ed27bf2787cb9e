#include "query/field_survey.h"

#include <simdjson.h>

#include <algorithm>

#include "base/ascii.h"
#include "base/event_time.h"

namespace carillon {
namespace {

namespace dom = simdjson::dom;

constexpr std::size_t kMaxNameBytes = 60;  // PostgreSQL has 63; some are left for a number

// Cut between characters of UTF-8.
std::string CutName(std::string name) {
  if (name.size() <= kMaxNameBytes) return name;
  std::size_t size = kMaxNameBytes;
  while (size > 0 && (static_cast<unsigned char>(name[size]) & 0xc0) == 0x80) --size;
  name.resize(size);
  return name;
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

void NoteText(std::string_view text, FieldSurvey::Field* field) {
  if (!TimeOfText(text)) {
    field->has_other_text = true;
  } else if (text.find(':') == std::string_view::npos) {
    field->has_date = true;
  } else {
    const bool has_zone =
        text.find_first_not_of("0123456789:.,", text.find(':')) != std::string::npos;
    (has_zone ? field->has_instant : field->has_local_time) = true;
  }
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
    field.has_fraction = field.has_fraction || member.value.type() == dom::element_type::DOUBLE;
    if (member.value.type() == dom::element_type::UINT64) field.has_large_integer = true;
    if (std::string_view text; member.value.get(text) == simdjson::SUCCESS) NoteText(text, &field);
    if (field.events++ == 0) field.example = ExampleOf(member.value);
  }
}

}  // namespace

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

std::string PlainName(std::string_view name) {
  std::string plain;
  for (const char c : name) {
    const bool is_letter = (c >= 'a' && c <= 'z') || (static_cast<unsigned char>(c) & 0x80) != 0;
    if (c >= 'A' && c <= 'Z') {
      plain.push_back(static_cast<char>(c - 'A' + 'a'));
    } else if (is_letter || IsDigit(c)) {
      plain.push_back(c);
    } else if (c != '"' && !plain.ends_with('_')) {
      plain.push_back('_');
    }
  }
  if (plain.empty() || IsDigit(plain[0])) plain.insert(plain.begin(), '_');
  return CutName(std::move(plain));
}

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
