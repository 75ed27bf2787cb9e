#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tools/load/record_reader.h"
#include "tools/load/table_number.h"
#include "tools/load/table_row.h"

// Reads tables as spreadsheets and databases write them (RFC 4180): a header line with the column
// names, then one line for each row. Values are separated by commas, semicolons, tabs, or '|', and
// quoted where necessary. The logs of IIS, CloudFront (both W3C), and Zeek are tables too; a line
// "#Fields" has their column names.
namespace carillon {

enum class TableKind : std::uint8_t { kPlain, kW3c, kZeek };

struct TableColumn {
  std::string name;  // not empty, and unique in its table
  bool is_number = false;
  DecimalMark mark = DecimalMark::kPoint;
  bool has_thousands = false;  // if not, 1,200 is no number
  bool is_list = false;        // a set or a vector of Zeek
};

struct TableShape {
  TableKind kind = TableKind::kPlain;
  RowSyntax syntax;
  std::uint64_t lines_before = 0;  // lines above the header, such as titles and sep=
  std::vector<TableColumn> columns;
  std::vector<std::string> string_columns;  // as in TableChoices
  std::vector<std::string> warnings;        // about guesses that the sample left open
};

// The user's options for tables.
struct TableChoices {
  std::optional<DecimalMark> decimal;
  std::vector<std::string> string_columns;
};

// Detects a CSV-like table at the start of `text`: a header row, perhaps below some title lines,
// and rows that fit the header. The columns get their names, but no types yet. `whole`: no more of
// the input will be examined. nullopt: there is no table, or none so far if `whole` is false. Lines
// end with '\n'. Pure.
std::optional<TableShape> FindTable(std::string_view text, bool whole);
// For a text that is known to be a CSV-like table: guesses its shape, quoting, and column types.
TableShape GuessTable(std::string_view text, const TableChoices& choices = {});
// Sets the types of the columns from `rows`. A column is numeric if at least half of its values are
// numbers, and none is an identifier such as 007 (CellKind::kIdentifier).
void ChooseColumnTypes(std::string_view rows, const TableChoices& choices, TableShape* shape);
// Sets the types of `columns` if `line` is Zeek's "#types". False: it is another line.
bool TakeZeekTypes(std::string_view line, const TableShape& shape,
                   std::vector<TableColumn>* columns);
// The columns that a header row, or a line "#Fields", names. Empty: `line` is no such line.
std::vector<TableColumn> ColumnsOfHeader(std::string_view line, const TableShape& shape);

// Returns a reader that yields one JSON record for each row: {"name":value,..}. Empty cells and
// rows are left out. In a column of numbers, a missing value is left out too, and any other cell
// that is no number stays a string; the reader warns of both. A row with a malformed quote or too
// many cells has Record::problem set, and so has a line above the header that is as wide as a row,
// or a row of a log with too few cells.
std::unique_ptr<RecordReader> ReadTable(std::unique_ptr<StreamBuffer> buffer, TableShape shape,
                                        char line_end = '\n');

}  // namespace carillon
