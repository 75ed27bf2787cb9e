#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/status.h"
#include "tools/bench/query_suite.h"

namespace carillon {

// A program that stores ShopEvents in its own format and answers SQL. It runs in processes of its
// own, which end with this object. One caller at a time.
class QueryEngine {
 public:
  virtual ~QueryEngine() = default;

  virtual const char* name() const = 0;
  virtual SqlDialect dialect() const = 0;
  virtual std::vector<int> pids() const = 0;
  // Of its processes so far, and of the programs that have loaded files for it.
  virtual double CpuSeconds() const = 0;

  // Adds a file of events to a table, which the first call creates.
  virtual Status Load(const std::string& table, const std::string& path) = 0;
  // Does now what the program would do to a loaded table in the background.
  virtual Status Optimize(const std::string& table) = 0;
  // Whether it is writing a file in the background. A starved thread shows in no CPU time.
  virtual bool IsWriting() const = 0;
  // Of all its tables, without indexes of chunks and space that is only reserved.
  virtual StatusOr<double> StoredBytes() = 0;
  virtual StatusOr<TextRows> Ask(const std::string& sql) = 0;
};

// Carillon with so many nodes comes first. ClickHouse follows if `node` finds the npm package chdb,
// and DuckDB if `duckdb` is on PATH. Their data goes into `directory`.
StatusOr<std::vector<std::unique_ptr<QueryEngine>>> StartQueryEngines(const std::string& directory,
                                                                      std::uint64_t nodes);

}  // namespace carillon
