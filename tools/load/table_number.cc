#include "tools/load/table_number.h"

#include <algorithm>
#include <array>

#include "base/text/ascii.h"

namespace carillon {
namespace {

constexpr std::size_t kMaxIntegerDigits = 18;  // fits the integers of any JSON reader
constexpr std::size_t kMinPhoneDigits = 7;
constexpr std::array<std::string_view, 11> kMissingCells = {
    "-", "na", "n/a", "#n/a", "nan", "null", "none", "nil", "\\n", "<na>", "(null)"};

bool TakePrefix(std::string_view prefix, std::string_view* text) {
  if (!text->starts_with(prefix)) return false;
  text->remove_prefix(prefix.size());
  return true;
}

std::string_view TakeDigits(std::string_view* text) {
  const std::string_view digits(text->begin(), std::ranges::find_if_not(*text, IsDigit));
  text->remove_prefix(digits.size());
  return digits;
}

// Whether the number is negative.
bool TakeSign(std::string_view* text) {
  if (TakePrefix("-", text) || TakePrefix("\u2212", text)) return true;
  if (TakePrefix("+", text)) return false;
  if (!text->ends_with('-') && !(text->ends_with(')') && TakePrefix("(", text))) return false;
  text->remove_suffix(1);
  return true;
}

// Appends the groups of three digits that *text begins with, and returns their number.
int TakeThousands(DecimalMark mark, std::string_view* text, std::string* json) {
  const bool is_point = mark == DecimalMark::kPoint;
  // Plain spaces also stand in telephone numbers, which have no fraction.
  const bool has_fraction = text->find(is_point ? '.' : ',') != text->npos;
  const std::array<std::string_view, 6> marks = {
      is_point ? "," : ".", "'", "\u2019", "\u00A0", "\u202F", has_fraction ? " " : "'"};
  int groups = 0;
  for (const std::string_view between : marks) {
    for (std::string_view rest = *text; TakePrefix(between, &rest); *text = rest, ++groups) {
      const std::string_view digits = TakeDigits(&rest);
      if (digits.size() != 3) break;
      json->append(digits);
    }
    if (groups > 0) break;
  }
  return groups;
}

// False: the exponent is malformed, or beyond a double, as in a hash.
bool TakeExponent(std::string_view* text, std::string* json) {
  const std::string_view all = *text;
  if (!TakePrefix("e", text) && !TakePrefix("E", text)) return true;
  if (!TakePrefix("-", text)) TakePrefix("+", text);
  const std::string_view digits = TakeDigits(text);
  json->append(all.substr(0, all.size() - text->size()));
  return !digits.empty() && (digits.size() < 3 || (digits.size() == 3 && digits <= "324"));
}

CellKind KindOfOther(std::string_view cell) {
  const bool is_missing = std::ranges::any_of(kMissingCells, [cell](std::string_view missing) {
    return std::ranges::equal(cell, missing, {}, AsciiLower);
  });
  return is_missing ? CellKind::kMissing : CellKind::kString;
}

}  // namespace

CellKind ReadCell(std::string_view cell, DecimalMark mark, std::string* json) {
  std::string_view rest = cell;
  json->assign(TakeSign(&rest) ? "-" : "");
  const std::string_view first = TakeDigits(&rest);
  json->append(first.empty() ? "0" : first);
  const bool may_group = !rest.empty() && !first.empty() && first.size() <= 3 && first[0] != '0';
  const int groups = may_group ? TakeThousands(mark, &rest, json) : 0;
  const bool is_integer = rest.empty();
  if (TakePrefix(mark == DecimalMark::kPoint ? "." : ",", &rest)) {
    const std::string_view fraction = TakeDigits(&rest);
    if (fraction.empty()) return CellKind::kString;
    json->append(".").append(fraction);
  } else if (first.empty()) {
    return KindOfOther(cell);
  }
  if (!TakeExponent(&rest, json) || !rest.empty()) return CellKind::kString;
  const std::size_t digits = first.size() + 3 * static_cast<std::size_t>(groups);
  const bool is_address = groups == 3 && cell[first.size()] == '.';
  const bool is_phone = cell.starts_with('+') && first.size() >= kMinPhoneDigits;
  if ((first.size() > 1 && first[0] == '0') ||
      (is_integer && (digits > kMaxIntegerDigits || is_address || is_phone))) {
    return CellKind::kIdentifier;
  }
  return groups > 0 ? CellKind::kGroupedNumber : CellKind::kNumber;
}

CellKind ReadLogCell(std::string_view cell, std::string* json) {
  const CellKind kind = ReadCell(cell, DecimalMark::kPoint, json);
  const bool is_exact = kind == CellKind::kNumber && *json == cell;
  return is_exact || kind == CellKind::kIdentifier ? kind : CellKind::kString;
}

}  // namespace carillon
