#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/status.h"

// The queries of `carillon bench query` over ShopEvents, in the SQL of each program. Pure.
namespace carillon {

enum class SqlDialect : std::uint8_t { kCarillon, kClickHouse, kDuckDb };

struct BenchQuery {
  const char* name;
  const char* sql;  // with the placeholders that SqlOf fills in
  // Rows that tie in ORDER BY may differ in the columns before this one.
  std::size_t first_checked = 0;
  double tolerance = 1e-6;  // of numbers, relative
};

std::span<const BenchQuery> QueriesOfBusyHours();
std::span<const BenchQuery> QueriesOfQuietWeek();
std::span<const BenchQuery> QueriesOfWideEvents();
std::span<const BenchQuery> QueriesOfDeepEvents();

struct QueryTarget {
  std::string table;
  EpochRange seconds;
  std::string id;  // of an event in these seconds
  std::string user;
};

// `variation` becomes a condition that is always true and reads no field. Carillon finds no cached
// result for a number that it has not seen.
std::string SqlOf(const BenchQuery& query, SqlDialect dialect, const QueryTarget& target,
                  std::uint64_t variation);

// Null is empty, and a time is its milliseconds since 1970.
using TextRows = std::vector<std::vector<std::string>>;

// DATA_LOSS names the first difference.
Status CompareAnswers(const BenchQuery& query, const TextRows& ours, const TextRows& theirs);

}  // namespace carillon
