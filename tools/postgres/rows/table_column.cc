#include "tools/postgres/rows/table_column.h"

#include <algorithm>
#include <iterator>

#include "base/ascii.h"

namespace carillon::postgres {
namespace {

constexpr std::size_t kMostBytes = 60;  // PostgreSQL has 63; some are left for a number

// Cut between characters of UTF-8.
std::string Cut(std::string name) {
  if (name.size() <= kMostBytes) return name;
  std::size_t size = kMostBytes;
  while (size > 0 && (static_cast<unsigned char>(name[size]) & 0xc0) == 0x80) --size;
  name.resize(size);
  return name;
}

}  // namespace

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
  return Cut(std::move(plain));
}

std::string ColumnNameOf(std::string_view path) {
  if (path == "type" || path == "subtype") return "";  // events are filed under them
  constexpr std::string_view kTaken[] = {"time", "epoch", "dc", "cell", "type", "subtype", "event"};
  std::string name = PlainName(path);
  const bool is_taken = std::find(std::begin(kTaken), std::end(kTaken), name) != std::end(kTaken);
  return is_taken ? "event_" + name : name;
}

std::string_view ColumnTypeOf(const FieldSurvey::Field& field) {
  std::set<std::string> kinds = field.kinds;
  kinds.erase("null");
  if (kinds.empty()) return "";
  if (kinds.contains("list") || kinds.contains("object")) return "jsonb";
  if (kinds.size() > 1 || kinds.contains("text")) return "text";
  if (kinds.contains("boolean")) return "boolean";
  return field.has_fraction ? "double precision" : "bigint";
}

}  // namespace carillon::postgres
