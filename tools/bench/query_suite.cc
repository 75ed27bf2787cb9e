#include "tools/bench/query_suite.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <optional>
#include <string_view>

#include <absl/strings/str_replace.h>

namespace carillon {
namespace {

constexpr BenchQuery kErrorsByPage = {
    "errors by page", "SELECT @page, count(*) $FROM AND @status >= 500 GROUP BY 1 ORDER BY 1"};
constexpr BenchQuery kUsersByCountry = {
    "users by country", "SELECT @geo.country, $USERS $FROM GROUP BY 1 ORDER BY 1", 0, 0.05};

constexpr BenchQuery kBusyQueries[] = {
    {"count by subtype", "SELECT @subtype, count(*) $FROM GROUP BY 1 ORDER BY 1"},
    kErrorsByPage,
    {"revenue by country and device",
     "SELECT @geo.country, @device, sum(@price) $FROM GROUP BY 1, 2 ORDER BY 1, 2"},
    {"avg, max, sum by host",
     "SELECT @host, avg(@ms), max(@ms), sum(@bytes) $FROM GROUP BY 1 ORDER BY 1"},
    // ClickHouse takes a sample of a large group.
    {"p99 by minute and page",
     "SELECT $MINUTE, @page, $P99 $FROM GROUP BY 1, 2 ORDER BY 1, 2 LIMIT 50", 0, 0.2},
    kUsersByCountry,
    {"top 10 users", "SELECT @user_id, count(*) $FROM GROUP BY 1 ORDER BY 2 DESC LIMIT 10", 1},
    {"top 10 URLs", "SELECT @url, count(*) $FROM GROUP BY 1 ORDER BY 2 DESC LIMIT 10", 1},
    {"length of visits",
     "SELECT count(*), avg(n) FROM (SELECT @session, count(*) AS n, min(time) AS began, "
     "max(time) AS ended $FROM GROUP BY 1) AS visits WHERE ended > began"},
    // In ClickHouse the least of no times is the year 1970.
    {"funnel by user",
     "SELECT count(*) FROM (SELECT @user_id, min(time) FILTER (WHERE @subtype = 'cart') AS cart, "
     "max(time) FILTER (WHERE @subtype = 'purchase') AS paid $FROM GROUP BY 1) AS users "
     "WHERE paid > cart AND cart > '2020-01-01'"},
    {"LIKE in the message", "SELECT count(*) $FROM AND @message LIKE '%timeout%'"},
    {"ILIKE, a rare word", "SELECT count(*) $FROM AND @message ILIKE '%outofmemory%'"},
    {"patterns of errors",
     "SELECT $PATTERN, count(*) $FROM AND @level = 'error' GROUP BY 1 ORDER BY 2 DESC LIMIT 10", 1},
    {"one id", "SELECT @url, @status $FROM AND @id = '$ID'"},
    {"one user's events",
     "SELECT @url, @status, $TIME $FROM AND @user_id = '$USER' ORDER BY time DESC LIMIT 100", 2},
    {"10 slowest, with their URL", "SELECT @url, @ms $FROM ORDER BY @ms DESC LIMIT 10", 1},
    {"newest 100", "SELECT @url, @status, $TIME $FROM ORDER BY time DESC LIMIT 100", 2},
};
constexpr BenchQuery kQuietQueries[] = {
    {"count", "SELECT count(*) $FROM"}, kErrorsByPage, kUsersByCountry};

// What the dialects spell differently, in the order of SqlDialect.
struct Spelling {
  const char* placeholder;
  std::array<const char*, 3> sql;
};
constexpr Spelling kSpellings[] = {
    {"$TIME", {"time", "toUnixTimestamp64Milli(time)", "epoch_ms(time)"}},
    {"$MINUTE",
     {"date_trunc('minute', time)", "toUnixTimestamp(toStartOfMinute(time)) * 1000",
      "epoch_ms(date_trunc('minute', time))"}},
    {"$USERS", {"count(DISTINCT @user_id)", "uniq(@user_id)", "count(DISTINCT @user_id)"}},
    {"$P99",
     {"percentile_cont(0.99) WITHIN GROUP (ORDER BY @ms)", "quantile(0.99)(@ms)",
      "quantile_cont(@ms, 0.99)"}},
    {"$PATTERN",
     {"regexp_replace(@message, '[0-9]+', 'N', 'g')", "replaceRegexpAll(@message, '[0-9]+', 'N')",
      "regexp_replace(@message, '[0-9]+', 'N', 'g')"}},
};

// ClickHouse reads a path of its JSON column fastest when the query names the type.
std::string FieldIn(SqlDialect dialect, std::string_view name) {
  if (dialect != SqlDialect::kClickHouse) return std::string(name);
  const bool is_integer = name == "status" || name == "bytes";
  const char* const other = name == "ms" || name == "price" ? "Float64" : "String";
  return fmt::format("event.{}.:{}", name, is_integer ? "Int64" : other);
}

std::string SourceIn(SqlDialect dialect, const QueryTarget& target, std::uint64_t variation) {
  const std::uint64_t first = target.seconds.first.value();
  const std::uint64_t limit = target.seconds.limit.value();
  switch (dialect) {
    case SqlDialect::kCarillon:
      return fmt::format("FROM {} WHERE epoch >= {} AND epoch < {} AND dc <> 'none{}'",
                         target.table, first, limit, variation);
    case SqlDialect::kClickHouse:
      return fmt::format("FROM {} WHERE time >= toDateTime({}) AND time < toDateTime({})",
                         target.table, first, limit);
    case SqlDialect::kDuckDb:
      break;
  }
  return fmt::format("FROM {} WHERE time >= epoch_ms({}000) AND time < epoch_ms({}000)",
                     target.table, first, limit);
}

std::optional<double> NumberInCell(const std::string& cell) {
  double number = 0;
  const auto [end, error] = std::from_chars(cell.data(), cell.data() + cell.size(), number);
  return error == std::errc() && end == cell.data() + cell.size() ? std::optional(number)
                                                                  : std::nullopt;
}

bool AreSameCells(const std::string& a, const std::string& b, double tolerance) {
  constexpr double kLeastTime = 1e12;  // times are exact
  const std::optional<double> x = NumberInCell(a);
  const std::optional<double> y = NumberInCell(b);
  if (!x || !y || *x >= kLeastTime) return a == b;
  return std::abs(*x - *y) <= tolerance * std::max(std::abs(*x), std::abs(*y));
}

}  // namespace

std::span<const BenchQuery> QueriesOfBusyHours() {
  return kBusyQueries;
}

std::span<const BenchQuery> QueriesOfQuietWeek() {
  return kQuietQueries;
}

std::string SqlOf(const BenchQuery& query, SqlDialect dialect, const QueryTarget& target,
                  std::uint64_t variation) {
  std::string sql = query.sql;
  for (const Spelling& one : kSpellings) {
    absl::StrReplaceAll({{one.placeholder, one.sql[static_cast<std::size_t>(dialect)]}}, &sql);
  }
  for (std::size_t at = sql.find('@'); at != std::string::npos; at = sql.find('@', at)) {
    const std::size_t size = sql.find_first_of(" ,)", at) - at;
    sql.replace(at, size, FieldIn(dialect, sql.substr(at + 1, size - 1)));
  }
  return absl::StrReplaceAll(sql, {{"$FROM", SourceIn(dialect, target, variation)},
                                   {"$ID", target.id},
                                   {"$USER", target.user}});
}

Status CompareAnswers(const BenchQuery& query, const TextRows& ours, const TextRows& theirs) {
  if (ours.size() != theirs.size()) return DataLoss("{} rows, not {}", theirs.size(), ours.size());
  for (std::size_t row = 0; row < ours.size(); ++row) {
    if (ours[row].size() != theirs[row].size()) {
      return DataLoss("{} columns, not {}", theirs[row].size(), ours[row].size());
    }
    for (std::size_t i = query.first_checked; i < ours[row].size(); ++i) {
      if (AreSameCells(ours[row][i], theirs[row][i], query.tolerance)) continue;
      return DataLoss("row {} has '{}', not '{}'", row + 1, theirs[row][i], ours[row][i]);
    }
  }
  return OkStatus();
}

}  // namespace carillon
