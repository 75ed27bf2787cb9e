#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/status.h"

// The queries that `carillon bench query` runs on generated web shop events (ShopEvents), in the
// SQL dialect of each compared database. Pure.
namespace carillon {

enum class SqlDialect : std::uint8_t { kCarillon, kClickHouse, kDuckDb };

struct BenchQuery {
  const char* name;
  const char* sql;  // with the placeholders that SqlOf fills in
  // The index of the first column that CompareAnswers checks. Earlier columns may differ between
  // engines, because rows that tie in ORDER BY can come in any order.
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

// Returns the SQL of `query` in `dialect`. `variation` goes into a condition that is always true
// and reads no field, so a new value bypasses Carillon's result cache.
std::string SqlOf(const BenchQuery& query, SqlDialect dialect, const QueryTarget& target,
                  std::uint64_t variation);

// A query's result as strings. NULL is an empty string, and a time is milliseconds since 1970.
using TextRows = std::vector<std::vector<std::string>>;

// Compares two engines' results of `query`. DATA_LOSS: they differ; the message says where.
Status CompareAnswers(const BenchQuery& query, const TextRows& ours, const TextRows& theirs);

}  // namespace carillon
