#include "tools/load/stored_form.h"

#include <algorithm>
#include <vector>

#include "base/ingest/json_document.h"
#include "base/text/json_writer.h"
#include "base/text/split.h"
#include "tools/load/table_number.h"

namespace carillon {
namespace {

// The members of a row, without those such as NA, which a column of numbers leaves out.
std::vector<JsonMember> PresentCells(JsonValue row) {
  std::vector<JsonMember> cells;
  std::string number;
  for (const JsonMember cell : row.members()) {
    const bool is_missing =
        cell.value.IsString() &&
        ReadCell(cell.value.Text(), DecimalMark::kPoint, &number) == CellKind::kMissing;
    if (!is_missing) cells.push_back(cell);
  }
  return cells;
}

bool SpellsNumber(JsonValue cell, JsonValue number) {
  for (const DecimalMark mark : {DecimalMark::kPoint, DecimalMark::kComma}) {
    std::string json;
    const CellKind kind = ReadCell(cell.Text(), mark, &json);
    const bool is_number = kind == CellKind::kNumber || kind == CellKind::kGroupedNumber;
    if (is_number && json == number.raw()) return true;
  }
  return false;
}

bool IsSameCell(const JsonMember& stored, const JsonMember& now) {
  // Version 0.2.0 gave a repeated name no suffix.
  if (!now.name.Text().starts_with(stored.name.Text())) return false;
  const std::string_view written = stored.value.Written();
  return stored.value.raw() == now.value.raw() ||
         (!written.empty() && written == now.value.Written()) ||
         SpellsNumber(stored.value, now.value) || SpellsNumber(now.value, stored.value);
}

bool IsSameRow(std::string_view stored, std::string_view event) {
  JsonDocument before;
  JsonDocument now;
  return before.Parse(stored).ok() && now.Parse(event).ok() &&
         std::ranges::equal(PresentCells(before.root()), PresentCells(now.root()), IsSameCell);
}

// Version 0.2.0 stored a line of a log, without the spaces around it, as the last member `message`.
bool IsMessageOfLine(std::string_view stored, std::string_view line) {
  constexpr std::string_view kBlanks = " \t\r";
  line.remove_prefix(std::min(line.find_first_not_of(kBlanks), line.size()));
  line = line.substr(0, line.find_last_not_of(kBlanks) + 1);
  std::string end = R"("message":")";
  AppendJsonEscaped(&end, line);
  return stored.ends_with(end + "\"}");
}

}  // namespace

std::size_t CountStoredForms(std::string_view source, std::string_view event,
                             const std::deque<std::string>& stored) {
  if (stored.empty()) return 0;
  if (stored.front() == event) return 1;
  if (source == event) return 0;  // JSON is stored as it is
  if (IsSameRow(stored.front(), event)) return 1;
  std::size_t lines = 0;
  for (; !source.empty(); ++lines) {
    if (lines == stored.size() || !IsMessageOfLine(stored[lines], TakeLine(&source))) return 0;
  }
  return lines;
}

}  // namespace carillon
