#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "query/columns/block_merge.h"
#include "query/columns/column_maker.h"
#include "tests/unit/query/answer.h"

// Runs queries on one block of columns in memory, as nodes do.
namespace carillon::sql {

// `value_bytes`: of each chunk on disk. By default they are so large that every column is kept.
BlockInMemory BlockOfChunks(const std::vector<TestChunk>& chunks, ColumnMaker maker = {},
                            std::uint32_t value_bytes = 1 << 20);

struct BlockAnswer {
  std::string answer = {};
  std::string warnings = {};
  std::size_t by_events = 0;  // chunks whose events were read
  std::size_t missing_fields = 0;
  std::uint64_t bytes_read = 0;  // of the block
};

// `made` has all of `chunks`, or is empty.
BlockAnswer AskBlock(const std::string& sql, const std::vector<TestChunk>& chunks,
                     const BlockInMemory& made);

}  // namespace carillon::sql
