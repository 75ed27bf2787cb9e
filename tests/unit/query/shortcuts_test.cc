// Work that a query avoids changes no row of its result.
#include "query/columns/shortcuts.h"

#include <array>

#include <gtest/gtest.h>

#include "base/check.h"
#include "base/random.h"
#include "query/columns/column_maker.h"
#include "query/columns/column_scan.h"
#include "query/compute.h"
#include "tests/unit/query/answer.h"

namespace carillon::sql {
namespace {

template <std::size_t N>
std::string Pick(const std::array<const char*, N>& choices, Random* random) {
  return choices[random->Below(N)];
}

// Blocks of one chunk each, whose fields have few or many values, and some of which ascend.
class TestBlocks {
 public:
  static constexpr std::uint64_t kBlocks = 4;
  static constexpr std::uint64_t kRows = 400;

  struct Scanned {
    std::string rows;
    std::vector<std::string> warnings;
    std::uint64_t bytes_read = 0;
  };

  explicit TestBlocks(Random* random) {
    for (std::uint64_t block = 0; block < kBlocks; ++block) {
      TestChunk& chunk = chunks_.emplace_back();
      chunk.key = fmt::format("{}:1:0:web:click:chunk0", kTestSecond + block);
      for (std::uint64_t i = 0; i < kRows; ++i) chunk.events += EventOf(block * kRows + i, random);
      ColumnMaker maker;
      CHECK(maker.Add({.key = *ParseChunkKey(chunk.key), .value_bytes = 1 << 30}, chunk.events));
      blocks_.push_back(maker.Finish(file_.size(), &file_));
    }
  }

  Scanned FromColumns(const std::string& sql, Shortcuts shortcuts) const {
    const auto query = *ParseSql(sql, {});
    Partial partial(query.get());
    std::uint64_t bytes = 0;
    const auto read = [&](const FilePart& part) -> StatusOr<Bytes> {
      bytes += part.size;
      return file_.substr(part.offset, part.size);
    };
    ColumnScan scan(query.get(), &partial, read, shortcuts);
    for (const ColumnBlock& block : blocks_) CHECK(scan.Add(block, std::array{0U})->empty());
    return Finished(partial, bytes);
  }

  // Each chunk has a partial result of its own, which is merged from its bytes.
  Scanned FromEvents(const std::string& sql) const {
    const auto query = *ParseSql(sql, {});
    Partial all(query.get());
    for (const TestChunk& chunk : chunks_) {
      Partial part(query.get());
      CHECK(Scan(query.get(), &part).Add(*ParseChunkKey(chunk.key), chunk.events).ok());
      CHECK(all.Merge(part.Encode()).ok());
    }
    return Finished(all, 0);
  }

 private:
  static std::string EventOf(std::uint64_t row, Random* random) {
    static constexpr std::array kMixed = {"1", "1.0", "2.5", "\"7\"", "true", "null", "[1]"};
    std::string event = fmt::format(R"({{"same":5,"day":"d{}","serial":{},"few":{},"mixed":{})",
                                    row / 250, row, random->Below(4), Pick(kMixed, random));
    event += fmt::format(R"(,"huge":{},"half":{},"name":"{}")", INT64_MAX - random->Below(900),
                         static_cast<double>(random->Below(5)) / 2,
                         random->OneIn(9) ? "" : fmt::format("n{}", random->Below(5000)));
    if (!random->OneIn(50)) event += fmt::format(R"(,"step":{},"sparse":{})", row / 90, row * 3);
    // Each block has other spellings, in so many words that a search pays.
    static constexpr std::array kQuoted = {R"("{}")", "{}", R"("{}.0")", R"("{}e0")"};
    const std::string quoted = fmt::format(
        fmt::runtime(kQuoted[row / kRows == 1 && row % 2 == 0 ? 0 : row / kRows]), row % kRows);
    event += fmt::format(R"(,"quoted":{},"plain":{})", quoted, row % kRows);
    // Only the last block has fractions.
    event += fmt::format(R"(,"late":{}{})", random->Below(3), row / kRows == 3 ? ".5" : "");
    return event + fmt::format(R"(,"noise":{}}})", static_cast<int>(random->Below(600)) - 300) +
           "\n";
  }

  static Scanned Finished(const Partial& partial, std::uint64_t bytes_read) {
    const Result result = *partial.Finish();
    Scanned scanned{.rows = {}, .warnings = WarningsOf(result), .bytes_read = bytes_read};
    for (const std::vector<Value>& row : result.rows) {
      for (const Value& value : row) {
        AppendJson(value, &scanned.rows);
        scanned.rows += '|';
      }
      scanned.rows += '\n';
    }
    return scanned;
  }

  std::vector<TestChunk> chunks_;
  std::vector<ColumnBlock> blocks_;
  Bytes file_;
};

std::string PickField(Random* random) {
  return Pick(std::array{"same", "day", "serial", "few", "mixed", "huge", "half", "name", "step",
                         "sparse", "late", "noise", "quoted"},
              random);
}

std::string PickValueOf(const std::string& field, Random* random) {
  const std::string form =
      Pick(std::array{"{}", "{}", "{}", "{} + 400", "{} - 1", "3 * {} + 1", "7 - {}", "{} * -2",
                      "{} * 0", "{} * 4611686018427387904", "length({}::text)", "coalesce({}, 9)"},
           random);
  return fmt::format(fmt::runtime(form), field);
}

std::string PickWhere(Random* random) {
  const std::string form =
      Pick(std::array{"true", "true", "{0} <> ''", "{0} = 5", "{0} > 1", "NOT {0} > 9",
                      "{0} = 'n77'", "{0} NOT LIKE 'n1%'", "{0} IS NULL OR {0} < 2",
                      "{0} IN ('d1', 'n5', 1)", "NOT ({0} = 1 AND few = 2)"},
           random);
  return " FROM events WHERE " + fmt::format(fmt::runtime(form), PickField(random));
}

std::string PickGrouping(Random* random) {
  const std::string field = PickField(random);
  std::string sql = "SELECT count(*)";
  for (int i = 0; i < 2; ++i) {
    const std::string form = Pick(std::array{", sum({})", ", avg({})", ", min({})", ", max({})",
                                             ", count({})", ", count(DISTINCT {})"},
                                  random);
    sql += fmt::format(fmt::runtime(form), PickValueOf(field, random));
  }
  if (random->OneIn(2)) return sql + PickWhere(random);
  const std::string key = PickField(random);
  sql += ", " + PickValueOf(key, random);
  sql += ", " + PickValueOf(random->OneIn(3) ? field : key, random);
  return sql + PickWhere(random) + " GROUP BY 4, 5 ORDER BY 1 DESC LIMIT 30";
}

std::string PickListing(Random* random) {
  std::string sql = "SELECT serial" + PickWhere(random);
  const std::string key = PickField(random);
  sql += " ORDER BY " + (random->OneIn(4)   ? PickValueOf(key, random)
                         : random->OneIn(8) ? "time"
                                            : key);
  sql += Pick(std::array{"", "", " DESC", " NULLS FIRST", " DESC NULLS LAST"}, random);
  if (random->OneIn(2)) sql += ", noise DESC";
  return sql + fmt::format(" LIMIT {}", 1 + random->Below(40));
}

TEST(ShortcutsTest, NoneChangesARow) {
  constexpr std::array kSwitches = {&Shortcuts::words, &Shortcuts::weights, &Shortcuts::scales,
                                    &Shortcuts::dependent_keys, &Shortcuts::bounds};
  Random random(1);
  const TestBlocks blocks(&random);
  for (int i = 0; i < 300; ++i) {
    const std::string sql = i % 3 == 0 ? PickListing(&random) : PickGrouping(&random);
    ASSERT_TRUE(ParseSql(sql, {}).ok()) << sql << ": " << ParseSql(sql, {}).status();
    const TestBlocks::Scanned wanted = blocks.FromEvents(sql);
    ASSERT_EQ(blocks.FromColumns(sql, {}).rows, wanted.rows) << sql;
    for (const auto off : kSwitches) {
      Shortcuts shortcuts;
      shortcuts.*off = false;
      const TestBlocks::Scanned scanned = blocks.FromColumns(sql, shortcuts);
      ASSERT_EQ(scanned.rows, wanted.rows) << sql;
      // Warnings do not count the rows of a block that is skipped.
      if (shortcuts.bounds && i % 3 == 0) continue;
      ASSERT_EQ(scanned.warnings, wanted.warnings) << sql;
    }
  }
}

TEST(ShortcutsTest, QuotedNumbersGiveTheRowsOfPlainOnes) {
  Random random(4);
  const TestBlocks blocks(&random);
  for (const char* form : {"SELECT sum({0}), avg({0}), min({0})::float, max({0})::float, "
                           "stddev({0}), median({0}) FROM events",
                           "SELECT few, sum({0} * 2), sum(DISTINCT {0}), max({0})::float FROM "
                           "events GROUP BY 1 ORDER BY 1",
                           "SELECT serial FROM events WHERE {0}::numeric = 77 ORDER BY 1",
                           "SELECT count(*) FROM events WHERE {0} NOT BETWEEN 9 AND 100",
                           "SELECT count(*) FROM events WHERE {0} > noise"}) {
    const std::string wanted = blocks.FromEvents(fmt::format(fmt::runtime(form), "plain")).rows;
    const std::string sql = fmt::format(fmt::runtime(form), "quoted");
    for (const TestBlocks::Scanned& scanned :
         {blocks.FromEvents(sql), blocks.FromColumns(sql, {})}) {
      EXPECT_EQ(scanned.rows, wanted) << sql;
      EXPECT_EQ(scanned.warnings, std::vector<std::string>()) << sql;
    }
  }
}

// Only the first two blocks have numbers in their own text.
TEST(ShortcutsTest, OtherSpellingsEqualNoNumber) {
  Random random(4);
  const TestBlocks blocks(&random);
  for (const char* form : {"{0} = 77", "{0} IN (5, 77)", "{0} IN (1, 2, 3, 4, 5, 6, 7, 8, 399)",
                           "any_element({0}, {0} = 77)"}) {
    const auto select = [form](const char* field, std::size_t rows) {
      return fmt::format("SELECT serial FROM events WHERE {} AND serial < {} ORDER BY 1",
                         fmt::format(fmt::runtime(form), field), rows);
    };
    const std::string wanted = blocks.FromEvents(select("plain", 2 * TestBlocks::kRows)).rows;
    const std::string sql = select("quoted", 4 * TestBlocks::kRows);
    EXPECT_EQ(blocks.FromEvents(sql).rows, wanted) << sql;
    EXPECT_EQ(blocks.FromColumns(sql, {}).rows, wanted) << sql;
  }
}

TEST(ShortcutsTest, SkipsTheBlocksBehindTheFirstRows) {
  Random random(2);
  const TestBlocks blocks(&random);
  for (const char* key : {"serial", "day", "sparse", "step NULLS FIRST, serial", "time"}) {
    const std::string sql =
        fmt::format("SELECT serial FROM events WHERE name <> '' ORDER BY {} LIMIT 3", key);
    const TestBlocks::Scanned with = blocks.FromColumns(sql, {});
    const TestBlocks::Scanned without = blocks.FromColumns(sql, {.bounds = false});
    EXPECT_EQ(with.rows, without.rows) << key;
    if (sql.contains("NULLS FIRST")) continue;  // each block has a null
    EXPECT_LT(with.bytes_read, without.bytes_read * 2 / 3) << key;
  }
}

// An expression in ORDER BY makes the query look at each group.
TEST(ShortcutsTest, PassesOverOnlyTheGroupsBehindTheFirst) {
  Random random(3);
  const TestBlocks blocks(&random);
  for (const char* aggregate : {"count(*)", "max(step)", "avg(half)", "min(day)"}) {
    for (const char* order : {"", " DESC", " DESC NULLS LAST, 1 DESC"}) {
      const auto ask = [&](const std::string& key) {
        const std::string sql = fmt::format(
            "SELECT name, {} FROM events GROUP BY 1 ORDER BY {}{} LIMIT 9", aggregate, key, order);
        return blocks.FromColumns(sql, {}).rows;
      };
      EXPECT_EQ(ask(aggregate), ask(fmt::format("coalesce({0}, {0})", aggregate)))
          << aggregate << order;
    }
  }
}

TEST(ShortcutsTest, SumsIntegersBeyond64BitsAndThenFractions) {
  const std::vector<TestChunk> chunks = {
      {.events = "{\"n\":9223372036854775807,\"m\":-3}\n{\"n\":9223372036854775807,\"m\":1}\n"},
      {.key = "1700000001:1:0:web:click:chunk0", .events = "{\"n\":5,\"m\":0.5}\n"}};
  EXPECT_EQ(Answer("SELECT sum(n), sum(-n), sum(m), avg(m) FROM events", chunks),
            "18446744073709551619|-18446744073709551619|-1.5|-0.5");
}

}  // namespace
}  // namespace carillon::sql
