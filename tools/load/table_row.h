#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

// Splits the rows of a CSV-like table into cells. Pure.
namespace carillon {

enum class Quoting : std::uint8_t {
  kDoubled,    // "say ""no""", as in RFC 4180
  kBackslash,  // "say \"no\"", as MySQL writes
  kNone,       // a quote is a character like any other
};

struct RowSyntax {
  char separator = ',';  // ' ': any run of spaces and tabs, and a row is always one line
  Quoting quoting = Quoting::kDoubled;
  char line_end = '\n';
  bool keeps_spaces = false;  // around a cell
};

// One row of a table, split into cells. Reuse the object for many rows to avoid allocations.
class TableRow {
 public:
  // Reads the row at the start of `text`. Returns false if the row may continue after `text`, which
  // cannot happen if `is_all`.
  bool Split(std::string_view text, const RowSyntax& syntax, bool is_all);

  // The row's cells, with their quotes or surrounding spaces removed.
  std::span<const std::string> cells() const { return {cells_.data(), count_}; }
  // The number of cells up to the last one that is not empty.
  std::size_t width() const;
  // The row's length in the text, without the line end.
  std::size_t size() const { return size_; }
  // A quote is not closed, or text follows it. The row is then only one line, and has no cells.
  bool is_malformed() const { return is_malformed_; }

 private:
  std::string& AddCell();
  void SplitWords(std::string_view line);

  std::vector<std::string> cells_;
  std::size_t count_ = 0;
  std::size_t size_ = 0;
  bool is_malformed_ = false;
};

// Calls `visit(row, its text)` for the rows of `text` that are not empty, until it returns false.
template <typename Visit>
void ForEachRow(std::string_view text, const RowSyntax& syntax, const Visit& visit) {
  TableRow row;
  while (!text.empty()) {
    row.Split(text, syntax, /*is_all=*/true);
    if ((row.is_malformed() || row.width() > 0) && !visit(row, text.substr(0, row.size()))) return;
    text.remove_prefix(row.size() < text.size() ? row.size() + 1 : text.size());
  }
}

}  // namespace carillon
