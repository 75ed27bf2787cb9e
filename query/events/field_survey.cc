#include "query/events/field_survey.h"

#include <simdjson.h>

#include <algorithm>
#include <charconv>
#include <cstdint>

#include "base/text/ascii.h"
#include "base/text/json_escapes.h"
#include "base/time/event_time.h"
#include "query/values/json_scanner.h"

namespace carillon {
namespace {

constexpr int kMaxSurveyDepth = 100;       // a deeper object is one field
constexpr std::size_t kMaxNameBytes = 60;  // PostgreSQL has 63; some are left for a number

// Cut between characters of UTF-8.
std::string CutName(std::string name) {
  if (name.size() <= kMaxNameBytes) return name;
  std::size_t size = kMaxNameBytes;
  while (size > 0 && (static_cast<unsigned char>(name[size]) & 0xc0) == 0x80) --size;
  name.resize(size);
  return name;
}

std::string_view KindOfJson(std::string_view json) {
  switch (json.front()) {
    case '"':
      return "text";
    case 't':
    case 'f':
      return "boolean";
    case '[':
      return "list";
    case '{':
      return "object";
    case 'n':
      return "null";
    default:
      return "number";
  }
}

std::string ExampleOf(std::string_view json) {
  std::string text(json.size() + simdjson::SIMDJSON_PADDING, ' ');
  std::size_t size = 0;
  if (simdjson::minify(json.data(), json.size(), text.data(), size) != simdjson::SUCCESS) size = 0;
  text.resize(size);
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

void NoteValue(std::string_view json, FieldSurvey::Field* field) {
  const std::string_view kind = KindOfJson(json);
  field->kinds.emplace(kind);
  if (kind == "text") {
    std::string text;
    AppendUnescaped(json.substr(1, json.size() - 2), &text);
    NoteText(text, field);
  } else if (kind == "number" && json.find_first_of(".eE") != std::string_view::npos) {
    field->has_fraction = true;
  } else if (std::int64_t integer = 0; kind == "number") {
    const auto parsed = std::from_chars(json.data(), json.data() + json.size(), integer);
    if (parsed.ec == std::errc::result_out_of_range) field->has_large_integer = true;
  }
  if (field->events++ == 0) field->example = ExampleOf(json);
}

// Of repeated names the first counts, as in SQL. False: `text` is no object with members.
bool NoteMembers(const std::string& prefix, std::string_view text, int depth,
                 std::map<std::string, FieldSurvey::Field>* fields) {
  sql::JsonScanner json(text, text.size());
  if (depth > kMaxSurveyDepth || !json.Take('{')) return false;
  std::set<std::string> names;
  do {
    std::string_view written;
    bool has_escapes = false;
    if (!json.TakeString(&written, &has_escapes) || !json.Take(':') || json.Peek() == '\0') break;
    const char* const begin = json.at();
    if (!json.Skip()) break;
    const std::string_view value(begin, json.at());
    std::string name;
    AppendUnescaped(written, &name);
    const std::string path = prefix + NameInSql(name);
    if (!names.insert(std::move(name)).second) continue;
    if (NoteMembers(path + ".", value, depth + 1, fields)) continue;
    if (fields->size() < FieldSurvey::kMaxFields || fields->contains(path)) {
      NoteValue(value, &(*fields)[path]);
    }
  } while (json.Take(','));
  return !names.empty();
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

void FieldSurvey::Add(std::string_view event) {
  ++events_;
  NoteMembers("", event, 0, &fields_);
}

}  // namespace carillon
