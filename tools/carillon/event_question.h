#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "client/client.h"
#include "query/events/event_filter.h"

namespace carillon {

// Builds the query "SELECT `what`" over the bucket and seconds of `range`. Its WHERE clause has
// range.filter (dc, cell, type, and subtype), and the SQL condition `where` unless that is empty.
SqlQuestion AskEvents(std::string_view what, const RangeQuery& range, const std::string& where);

inline constexpr char kGrepHelp[] = "only events that contain this text, in any case";
// Returns the SQL condition for the options --where and --grep. Either may be empty.
std::string ConditionOfOptions(const std::string& where, const std::string& grep);

// Returns the filter of a command that keeps running. In its condition now() moves with the clock,
// unless the range of times begins at now(): `time > now()` means "from the command's start on".
// The filter prints its warnings. INVALID_ARGUMENT: the condition is invalid.
StatusOr<std::unique_ptr<EventFilter>> MakeFollowerFilter(const std::string& condition);

}  // namespace carillon
