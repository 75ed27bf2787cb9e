#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>

#include "base/process/budget.h"

namespace carillon {

class Metrics;

// How a node divides its memory, in bytes (docs/operating/CLUSTER.md, "Memory"). The rest is for
// the connections and the allocator.
struct MemoryPlan {
  // `memory`: what the process may use. Requires: `disks` > 0.
  static MemoryPlan For(std::uint64_t memory, std::size_t disks = 1);

  std::size_t queries = 0;         // groups, rows, and results of all queries
  std::size_t responses = 0;       // that clients have not received yet
  std::size_t puts = 0;            // in progress
  std::size_t request_bodies = 0;  // of HTTP
  std::size_t query_caches = 0;    // partial results that are kept for later queries
  std::size_t count_cache = 0;     // event counts of past hours
  std::size_t column_cache = 0;    // directories of open column files
  std::size_t index_cache = 0;     // shared by all disks
  std::size_t index_buffer = 0;    // of each disk
  std::size_t column_threads = 1;  // as many as fit in the remaining memory
};

// The memory budgets that all threads and protocols of a node share. When one is used up, it
// refuses with RESOURCE_EXHAUSTED and a retry hint. Each reserves a part for queries or responses
// that need little memory, so that large ones cannot lock them out.
struct NodeBudgets {
  explicit NodeBudgets(const MemoryPlan& plan);

  const std::shared_ptr<Budget> queries;
  const std::shared_ptr<Budget> responses;
};

// The memory that a streaming read of chunks reserves at its start, for its lists of chunk keys.
inline constexpr std::size_t kLeastReadBytes = 256 << 10;
// The memory that the node may use to read ahead for a streaming read of chunks, the largest of
// which has `largest` bytes. A read of a range (`is_range`) knows the sizes of its chunks. A read
// by keys only estimates them, and so may need more.
std::size_t ReadAheadBytes(std::size_t largest, bool is_range);

void RegisterBudgets(Metrics* metrics, const NodeBudgets& budgets);

}  // namespace carillon
