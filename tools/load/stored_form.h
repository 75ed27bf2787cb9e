#pragma once

#include <cstddef>
#include <deque>
#include <string>
#include <string_view>

// Two loads can make different JSON of one record: a column's type depends on the rows that the
// file had at the time, and version 0.2.0 read tables and logs by other rules. Pure.
namespace carillon {

// Checks whether the first events of `stored` are what an earlier load made from one input record,
// perhaps as different JSON. Returns the number of those events; 0: they come from another record.
// `source` is the record's text in the file, and `event` is the JSON that this load makes of it.
// The result is above 1 for a multi-line log entry, which version 0.2.0 stored line by line.
std::size_t CountStoredForms(std::string_view source, std::string_view event,
                             const std::deque<std::string>& stored);

}  // namespace carillon
