#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/model/chunk_key.h"
#include "query/stages/stages.h"

// Asks the engine about events in memory, as nodes do.
namespace carillon::sql {

struct TestChunk {
  std::string key = "1700000000:1:0:web:click:chunk0";
  std::string events;       // NDJSON
  std::string bucket = {};  // empty: it is in every bucket
};

// The second of the first test chunk.
inline constexpr std::int64_t kTestSecond = 1'700'000'000;
inline constexpr std::int64_t kTestNowUs = (kTestSecond + 3600) * 1'000'000;

// The rows as lines with '|' between the values, null as "-"; or "error: " and its message. Every
// chunk is computed by itself, and the parts are merged from their bytes.
std::string Answer(std::string_view sql, const std::vector<TestChunk>& chunks,
                   std::vector<Value> parameters = {});
// The same, and then a line for each column with an estimate, and for each warning.
std::string AnswerWithWarnings(std::string_view sql, const std::vector<TestChunk>& chunks);
// Of one chunk.
std::string Answer(std::string_view sql, std::string_view events);

// Reads `chunks`, which must ascend by their seconds, and outlive the result.
Sources SourcesOfChunks(const std::vector<TestChunk>* chunks);
// In the form of Answer.
std::string RowsOf(const StatusOr<Result>& result);

}  // namespace carillon::sql
