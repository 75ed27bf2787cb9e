#pragma once

#include <algorithm>
#include <array>
#include <string_view>

// The names of the columns in log_columns.h, for code that does not compute them. Pure.
namespace carillon::sql {

struct LogColumnName {
  std::string_view name;
  std::string_view type;  // of the computed values, in PostgreSQL's words
};

// In the order of LogColumn.
inline constexpr auto kLogColumns = std::to_array<LogColumnName>({
    {"_level", "text"},
    {"_message", "text"},
    {"_duration_ms", "double precision"},
    {"_trace_id", "text"},
    {"_http_status", "bigint"},
});

constexpr bool IsLogColumnName(std::string_view name) {
  return std::ranges::count(kLogColumns, name, &LogColumnName::name) > 0;
}

}  // namespace carillon::sql
