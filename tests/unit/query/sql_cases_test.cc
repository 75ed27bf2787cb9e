// Runs the cases in tests/data/sql; its README has their form.
#include <filesystem>
#include <fstream>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "tests/unit/query/answer.h"

namespace carillon::sql {
namespace {

struct SqlCase {
  int line = 0;
  std::vector<TestChunk> chunks;
  std::string sql;
  std::string expected;
};

std::vector<SqlCase> ReadSqlCases(const std::filesystem::path& path) {
  std::vector<SqlCase> cases;
  std::vector<TestChunk> chunks;
  std::ifstream file(path);
  std::string* open = nullptr;  // the query or the result that is being read
  bool follows_event = false;
  int number = 0;
  for (std::string line; std::getline(file, line);) {
    ++number;
    const bool is_event = open == nullptr && line.starts_with('{');
    if (is_event && !follows_event) chunks.clear();
    follows_event = is_event;
    if (is_event) {
      chunks.push_back({.key = fmt::format("{}:1:0:web:click:chunk{}", kTestSecond, chunks.size()),
                        .events = line});
    } else if (line.empty()) {
      open = nullptr;
    } else if (open == nullptr && !line.starts_with('#')) {
      open = &cases.emplace_back(SqlCase{number, chunks, line, ""}).sql;
    } else if (open != nullptr && line == "----") {
      open = &cases.back().expected;
    } else if (open != nullptr) {
      *open += (open->empty() ? "" : "\n") + line;
    }
  }
  return cases;
}

TEST(SqlCasesTest, AnswersAsTheFilesSay) {
  int count = 0;
  for (const auto& file : std::filesystem::directory_iterator(CARILLON_TEST_DATA "/sql")) {
    if (file.path().extension() != ".txt") continue;
    for (const SqlCase& one : ReadSqlCases(file.path())) {
      ++count;
      EXPECT_EQ(AnswerWithWarnings(one.sql, one.chunks), one.expected)
          << file.path().string() << ":" << one.line << ": " << one.sql;
    }
  }
  EXPECT_GT(count, 50);
}

}  // namespace
}  // namespace carillon::sql
