#include "tests/unit/query/block_answer.h"

#include <numeric>

#include <gtest/gtest.h>

#include "query/columns/column_scan.h"
#include "query/compute.h"

namespace carillon::sql {

BlockInMemory BlockOfChunks(const std::vector<TestChunk>& chunks, ColumnMaker maker,
                            std::uint32_t value_bytes) {
  for (const TestChunk& chunk : chunks) {
    EXPECT_TRUE(
        maker.Add({.key = *ParseChunkKey(chunk.key), .value_bytes = value_bytes}, chunk.events));
  }
  BlockInMemory made;
  made.block = maker.Finish(0, &made.bytes);
  return made;
}

BlockAnswer AskBlock(const std::string& sql, const std::vector<TestChunk>& chunks,
                     const BlockInMemory& made) {
  const auto query = ParseSql(sql, {}).value();
  Partial partial(query.get());
  std::vector<std::uint32_t> left(chunks.size());
  std::iota(left.begin(), left.end(), 0);
  std::uint64_t bytes_read = 0;
  if (!made.bytes.empty()) {
    const auto read = [&](const FilePart& part) {
      bytes_read += part.size;
      return made.bytes.substr(part.offset, part.size);
    };
    left = ColumnScan(query.get(), &partial, read).Add(made.block, left).value();
  }
  Scan scan(query.get(), &partial);
  for (const std::uint32_t i : left) {
    const Status status = scan.Add(*ParseChunkKey(chunks[i].key), chunks[i].events);
    if (!status.ok()) return {.answer = ToString(status), .by_events = left.size()};
  }
  BlockAnswer asked{.by_events = left.size(), .bytes_read = bytes_read};
  if (const auto& ids = partial.warnings()->missing_fields()) asked.missing_fields = ids->size();
  const Result result = Finish(*query, partial).value();
  for (const std::vector<Value>& row : result.rows) {
    for (const Value& value : row) {
      asked.answer += fmt::format("|{}:", static_cast<int>(value.kind));
      AppendText(value, &asked.answer);
    }
  }
  for (const std::string& text : WarningsOf(result)) asked.warnings += "\n" + text;
  return asked;
}

}  // namespace carillon::sql
