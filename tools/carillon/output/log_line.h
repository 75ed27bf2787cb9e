#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "query/events/defined_meaning.h"

namespace carillon {

// Formats a log line for a terminal: its time in UTC, its level, its message, and its other fields.
// Strings of several lines follow below, as Unfold prints them. The result ends with a newline.
//
//   2026-12-24 14:05:01 ERROR no stock  type=shop order=7
//
// The line leaves out the fields that do not fit into `width` columns, and ends with their number,
// as in "+3". The message is never cut. 0: any width.
// nullopt: `event` has no message (base/ingest/event_meaning.h), or is no JSON object. Pure.
std::optional<std::string> FormatLogLine(std::string_view event, const DefinedMeaning& defined = {},
                                         const ChunkKey& key = {}, std::size_t width = 0);

}  // namespace carillon
