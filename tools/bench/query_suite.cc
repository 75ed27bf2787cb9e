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
constexpr BenchQuery kWideQueries[] = {
    {"LIKE in the URL", "SELECT count(*) $FROM AND @landing LIKE '%campaign=ba%'"},
    {"top 10 URLs", "SELECT @landing, count(*) $FROM GROUP BY 1 ORDER BY 2 DESC LIMIT 10", 1},
    {"length of URLs by page", "SELECT @page, avg(length(@landing)) $FROM GROUP BY 1 ORDER BY 1"},
    {"hosts of URLs", "SELECT $HOST, count(*) $FROM GROUP BY 1 ORDER BY 1"},
    {"titles of searches",
     "SELECT @title, count(*), min(@landing) $FROM AND @landing LIKE '%/search%' GROUP BY 1 "
     "ORDER BY 2 DESC, 1 LIMIT 10"},
    {"8 aggregates",
     "SELECT sum(@n_0), sum(@n_0 + 1), sum(@n_10 * 2), avg(@n_20), max(@n_30), min(@n_40), "
     "sum(@n_1), sum(@n_2) $FROM"},
    {"computed keys",
     "SELECT @n_0 - @n_10, @n_2 + 1, count(*) $FROM GROUP BY 1, 2 ORDER BY 3 DESC LIMIT 10", 2},
    {"users by two flags", "SELECT @n_1, @n_2, $USERS $FROM GROUP BY 1, 2 ORDER BY 1, 2", 0, 0.05},
};
constexpr BenchQuery kDeepQueries[] = {
    {"top 3 senders",
     "SELECT @payload.sender.login, count(*) $FROM GROUP BY 1 ORDER BY 2 DESC LIMIT 3", 1},
    {"actions by type",
     "SELECT @type, @payload.action, count(*) $FROM GROUP BY 1, 2 ORDER BY 1, 2"},
    {"projects by stars",
     "SELECT @payload.project.name, max(@payload.project.n_stars) $FROM AND @payload.action = "
     "'closed' GROUP BY 1 ORDER BY 2 DESC LIMIT 10",
     1},
    {"a field of one type",
     "SELECT @payload.part_7.o2.state, count(*) $FROM AND @type = 'T7' GROUP BY 1 "
     "ORDER BY 2 DESC LIMIT 10",
     1},
    {"LIKE in a deep URL", "SELECT count(*) $FROM AND @payload.part_1.o0.links.self LIKE '%/ba%'"},
};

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
    {"$HOST",
     {"split_part(@landing, '/', 3)", "splitByChar('/', assumeNotNull(@landing))[3]",
      "split_part(@landing, '/', 3)"}},
    {"$PATTERN",
     {"regexp_replace(@message, '[0-9]+', 'N', 'g')", "replaceRegexpAll(@message, '[0-9]+', 'N')",
      "regexp_replace(@message, '[0-9]+', 'N', 'g')"}},
};

// ClickHouse reads a path of its JSON column fastest when the query names the type.
std::string FieldIn(SqlDialect dialect, std::string_view name) {
  if (dialect != SqlDialect::kClickHouse) return std::string(name);
  const bool is_integer =
      name == "status" || name == "bytes" || name.substr(name.rfind('.') + 1).starts_with("n_");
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
      // With bounds of the type DateTime, version 26.7 can miss rows of the last second.
      return fmt::format("FROM {} WHERE time >= toDateTime64({}, 3) AND time < toDateTime64({}, 3)",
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

std::span<const BenchQuery> QueriesOfWideEvents() {
  return kWideQueries;
}

std::span<const BenchQuery> QueriesOfDeepEvents() {
  return kDeepQueries;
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
  if (ours.size() != theirs.size())
    return DataLoss("the query results differ: {} rows, not {}", theirs.size(), ours.size());
  for (std::size_t row = 0; row < ours.size(); ++row) {
    if (ours[row].size() != theirs[row].size()) {
      return DataLoss("the query results differ: {} columns, not {}", theirs[row].size(),
                      ours[row].size());
    }
    for (std::size_t i = query.first_checked; i < ours[row].size(); ++i) {
      if (AreSameCells(ours[row][i], theirs[row][i], query.tolerance)) continue;
      return DataLoss("the query results differ: row {} has '{}', not '{}'", row + 1,
                      theirs[row][i], ours[row][i]);
    }
  }
  return OkStatus();
}

}  // namespace carillon
