#pragma once

#include <cstdint>
#include <string>
#include <string_view>

// Parses numbers in the notations that CSV files and spreadsheets use. Pure.
namespace carillon {

enum class DecimalMark : std::uint8_t { kPoint, kComma };

enum class CellKind : std::uint8_t {
  kString,
  kIdentifier,  // digits that a number would change: 007, +4930123456, more than 18 digits
  kMissing,     // NA, NaN, null, -, and the like
  kNumber,
  kGroupedNumber,  // with marks between its thousands
};

// Says what `cell` is. For a number, *json becomes its JSON text, with the same digits. A number
// may have an exponent, thousands marks (1,250.5  1.250,5  1'250), and its sign as +7, U+2212, (7),
// or 7-.
CellKind ReadCell(std::string_view cell, DecimalMark mark, std::string* json);

// Like ReadCell, but stricter, for values in log files: `cell` is a number only if it is a valid
// JSON number. Never returns kMissing or kGroupedNumber.
CellKind ReadLogCell(std::string_view cell, std::string* json);

}  // namespace carillon
