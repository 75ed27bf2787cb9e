#pragma once

#include <string>
#include <string_view>

#include "client/client.h"

namespace carillon {

// Builds the query "SELECT `what`" over the bucket and seconds of `range`. Its WHERE clause has
// range.filter (dc, cell, type, and subtype), and the SQL condition `where` unless that is empty.
SqlQuestion AskEvents(std::string_view what, const RangeQuery& range, const std::string& where);

inline constexpr char kGrepHelp[] = "only events that contain this text, in any case";
// Returns the SQL condition for the options --where and --grep. Either may be empty.
std::string ConditionOfOptions(const std::string& where, const std::string& grep);

}  // namespace carillon
