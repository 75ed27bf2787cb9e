#pragma once

#include <string>
#include <string_view>

#include "client/client.h"

namespace carillon {

// Builds the query "SELECT `what`" over the bucket and seconds of `range`. Its WHERE clause has
// range.filter (dc, cell, type, and subtype), and the SQL condition `where` unless that is empty.
SqlQuestion AskEvents(std::string_view what, const RangeQuery& range, const std::string& where);

}  // namespace carillon
