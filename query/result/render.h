#pragma once

#include <string>

#include "query/result/partial.h"

// Answers as text. Pure; any thread.
namespace carillon::sql {

// Formats the rows, without column names, as a JSON array of arrays: `[["home",2],["search",1]]`.
// Times and intervals become strings.
std::string RowsJson(const Result& result);
// One JSON object per line. Columns with equal names repeat the key; most parsers keep the last.
std::string RowsNdjson(const Result& result);
// Formats the result as CSV (RFC 4180), with the column names in the first line. Puts an apostrophe
// before a string that a spreadsheet would take for a formula.
std::string RowsCsv(const Result& result);

// An upper bound on the number of bytes that RowsJson, RowsNdjson, or RowsCsv returns for `result`.
std::size_t MaxRenderedBytes(const Result& result);

}  // namespace carillon::sql
