#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/status.h"
#include "tools/bench/query_suite.h"

namespace carillon {

// A program that stores events in its own format and answers SQL. It runs in processes of its
// own, which end with this object. One caller at a time.
class QueryEngine {
 public:
  virtual ~QueryEngine() = default;

  virtual const char* name() const = 0;
  virtual SqlDialect dialect() const = 0;
  virtual std::vector<int> pids() const = 0;
  // The CPU time so far of the engine's processes, and of the programs that have loaded files into
  // it.
  virtual double CpuSeconds() const = 0;

  // Loads a file of generated web shop events (ShopEvents) into `table`, which the first call
  // creates.
  virtual Status Load(const std::string& table, const std::string& path) = 0;
  // Creates a table from the NDJSON file `path`, whatever its fields. `time_field` names the field
  // with the event's time, as for `carillon load`; it may be empty.
  virtual Status LoadAny(const std::string& table, const std::string& path,
                         const std::string& time_field) = 0;
  // Rewrites a query on a table from LoadAny for this engine. For Carillon, `variation` goes into
  // an always-true condition, so that a new value bypasses the result cache.
  virtual StatusOr<std::string> Adapt(const std::string& sql, const std::string& /*table*/,
                                      std::uint64_t /*variation*/) const {
    return sql;
  }
  // Runs the engine's background work on a loaded table, such as merges, at once.
  virtual Status Optimize(const std::string& table) = 0;
  // Whether the engine is writing a file in the background. Its CPU time alone does not show that,
  // because the writing thread may be waiting for a CPU.
  virtual bool IsWriting() const = 0;
  // The size of all of the engine's tables, without chunk indexes and without space that is
  // reserved but unused.
  virtual StatusOr<double> StoredBytes() = 0;
  virtual StatusOr<TextRows> Ask(const std::string& sql) = 0;
};

// Starts the engines, with their data in `directory`. The first is Carillon with `nodes` nodes.
// ClickHouse follows if Node.js finds the npm package chdb, and DuckDB if `duckdb` is on PATH or
// Node.js finds @duckdb/node-api. `with_typed` adds a second ClickHouse with typed tables, which
// supports only LoadAny.
StatusOr<std::vector<std::unique_ptr<QueryEngine>>> StartQueryEngines(const std::string& directory,
                                                                      std::uint64_t nodes,
                                                                      bool with_typed);

}  // namespace carillon
