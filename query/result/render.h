#pragma once

#include <string>

#include "query/result/partial.h"

// Answers as text. Pure; any thread.
namespace carillon::sql {

// `[["home",2],["search",1]]`: the rows alone. Times and intervals are texts.
std::string RowsJson(const Result& result);
// An object a line; of columns of one name the last counts for most readers.
std::string RowsNdjson(const Result& result);
// RFC 4180, with the names first. A text that a spreadsheet would take for a formula begins with
// an apostrophe.
std::string RowsCsv(const Result& result);

// No form of the rows takes more bytes than this.
std::size_t MaxRenderedBytes(const Result& result);

}  // namespace carillon::sql
