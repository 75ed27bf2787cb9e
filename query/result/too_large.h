#pragma once

#include <string_view>
#include <utility>

#include "base/reason.h"
#include "base/status.h"

namespace carillon::sql {

// INVALID_ARGUMENT for a query that has met a limit of memory or rows. If another node can return
// the error, its message must begin as ArrivedError (base/model/arrived_error.h) expects.
template <typename... Args>
Status QueryTooLarge(fmt::format_string<Args...> format, Args&&... args) {
  return WithReason(InvalidArgument(format, std::forward<Args>(args)...),
                    ErrorReason::kQueryTooLarge);
}

// What helps if a join or a window is too large. LIMIT does not.
inline constexpr std::string_view kAdviceForLargeStage =
    "group the events in a subquery, shorten the time range, or query an exported table (carillon "
    "export --table) with DuckDB or Trino";

}  // namespace carillon::sql
