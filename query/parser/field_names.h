#pragma once

#include <string>
#include <string_view>

// How a query names a field. Pure.
namespace carillon::sql {

// Whether a name cannot begin with this word, which is in lower case, unless it is quoted.
bool IsReservedWord(std::string_view word);

// Returns how a query must spell a field. `path` is the field's JSON keys, each quoted if needed
// (NameInSql), joined by dots. Quotes a reserved word, and puts `event.` before a name that a query
// would take for a built-in column or for `table`: the field `time` becomes `event.time`.
std::string NameInQuery(std::string_view path, std::string_view table = "events");

}  // namespace carillon::sql
