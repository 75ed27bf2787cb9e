#include "query/column_scan.h"

#include <array>
#include <cstdlib>
#include <fstream>

#include <gtest/gtest.h>

#include "base/checksum.h"
#include "base/hash.h"
#include "base/random.h"
#include "query/column_maker.h"
#include "query/compute.h"
#include "tests/unit/query/answer.h"

namespace carillon::sql {
namespace {

template <typename Values>
std::string_view OneOf(const Values& values, Random* random) {
  return values[random->Below(std::size(values))];
}

// A column file in memory, of some chunks.
struct Columns {
  ColumnFile file;
  Bytes bytes;
  std::size_t refused = 0;  // chunks that it does not have
};

ChunkInfo InfoOf(const TestChunk& chunk) {
  return {.key = *ParseChunkKey(chunk.key),
          .value_bytes = static_cast<std::uint32_t>(chunk.events.size() + 1000),
          .value_crc = Crc32c(chunk.events)};
}

Columns MakeColumns(const std::vector<TestChunk>& chunks, std::size_t chunks_a_block = 1000) {
  Columns columns;
  ColumnMaker maker;
  std::size_t taken = 0;
  const auto end_block = [&] {
    if (!maker.empty()) {
      columns.file.blocks.push_back(maker.Finish(columns.bytes.size(), &columns.bytes));
    }
  };
  for (const TestChunk& chunk : chunks) {
    columns.refused += maker.Add(InfoOf(chunk), chunk.events) ? 0 : 1;
    if (++taken % chunks_a_block == 0) end_block();
  }
  end_block();
  return columns;
}

std::string TextOf(const StatusOr<Result>& result) {
  if (!result.ok()) return "error: " + std::string(Message(result.status()));
  std::string text;
  for (const std::vector<Value>& row : result->rows) {
    for (const Value& value : row) {
      text += fmt::format("{}:", static_cast<int>(value.kind));
      AppendText(value, &text);
      text += '|';
    }
    text += '\n';
  }
  return text;
}

struct Asked {
  std::string answer;
  std::size_t by_events = 0;  // chunks whose events were read
  std::string warnings = {};  // as AnswerWithWarnings ends
};

// As a node does: what the columns lack, or do not tell, is read from the events.
Asked AskColumns(std::string_view sql, const std::vector<TestChunk>& chunks,
                 const Columns& columns) {
  const auto query = *ParseSql(sql, {.now_us = (kTestSecond + 3600) * 1'000'000});
  const Query& source = SourceOf(*query);
  Partial partial(&source);
  Scan scan(&source, &partial);
  Asked asked;
  const auto read_events = [&](const TestChunk& chunk) {
    ++asked.by_events;
    return scan.Add(*ParseChunkKey(chunk.key), chunk.events);
  };
  std::vector<ChunkKey> keys;
  for (const TestChunk& chunk : chunks) keys.push_back(*ParseChunkKey(chunk.key));
  std::vector<bool> is_known(chunks.size());
  ColumnScan by_columns(&source, &partial, [&](const FilePart& part) -> StatusOr<Bytes> {
    Bytes bytes = columns.bytes.substr(part.offset, part.size);
    return Crc32c(bytes) == part.crc ? StatusOr<Bytes>(std::move(bytes)) : DataLoss("crc");
  });
  for (const ColumnBlock& block : columns.file.blocks) {
    std::vector<ColumnScan::Chunk> wanted;
    for (std::size_t i = 0; i < chunks.size(); ++i) {
      const std::uint64_t hash = Hash64(chunks[i].key);
      const auto found =
          std::find_if(block.chunks.begin(), block.chunks.end(), [&](const auto& chunk) {
            return chunk.key_hash == hash && chunk.value_crc == Crc32c(chunks[i].events);
          });
      if (found == block.chunks.end()) continue;
      is_known[i] = true;
      if (!MayCount(source, keys[i])) continue;
      wanted.push_back({static_cast<std::size_t>(found - block.chunks.begin()), &keys[i]});
    }
    const auto left = by_columns.Add(block, wanted);
    if (!left.ok()) return {.answer = TextOf(left.status())};
    for (const ColumnScan::Chunk& chunk : *left) {
      const Status status = read_events(chunks[static_cast<std::size_t>(chunk.key - keys.data())]);
      if (!status.ok()) return {.answer = TextOf(status)};
    }
  }
  for (std::size_t i = 0; i < chunks.size(); ++i) {
    if (is_known[i]) continue;
    const Status status = read_events(chunks[i]);
    if (!status.ok()) return {.answer = TextOf(status)};
  }
  const StatusOr<Result> result = Finish(*query, partial);
  asked.answer = TextOf(result);
  if (!result.ok()) return asked;
  for (const std::string& text : WarningsOf(*result)) asked.warnings += "\nwarning: " + text;
  return asked;
}

std::string AskEvents(std::string_view sql, const std::vector<TestChunk>& chunks) {
  return AskColumns(sql, chunks, {}).answer;
}

// Values that programs write, and some that they should not.
std::string SomeValue(Random* random) {
  static constexpr std::array kValues = {"1",
                                         "2",
                                         "7",
                                         "200",
                                         "404",
                                         "-3",
                                         "1.0",
                                         "1.5",
                                         "2.25",
                                         "0.001",
                                         "1e3",
                                         "0.1234567",
                                         "1e300",
                                         "9223372036854775807",
                                         "true",
                                         "false",
                                         "null",
                                         "\"a\"",
                                         "\"b\"",
                                         "\"B\"",
                                         "\"\"",
                                         "\"1\"",
                                         "\"1.50\"",
                                         "\"true\"",
                                         "\"x y\"",
                                         "\"caf\\u00e9\"",
                                         "\"q\\\"q\"",
                                         "-0.0",
                                         "12345678901234567890",
                                         "-9223372036854775808"};
  if (random->OneIn(3)) return fmt::format("{}", random->Below(100'000));
  if (random->OneIn(4)) return fmt::format("\"id{}\"", random->Below(5'000));
  if (random->OneIn(4))
    return fmt::format("{:.3f}", static_cast<double>(random->Below(10'000)) / 8);
  return std::string(OneOf(kValues, random));
}

std::string SomeEvent(std::uint64_t second, Random* random) {
  static constexpr std::array kPages = {"home", "search", "hotel"};
  std::string event =
      fmt::format(R"({{"page":"{}","n":{},"id":"u{}","mixed":{})", OneOf(kPages, random),
                  random->Below(20), random->Next() % 9999, SomeValue(random));
  if (!random->OneIn(3))
    event += fmt::format(R"(,"timestamp":{}.{:03})", second, random->Below(1000));
  if (random->OneIn(2))
    event +=
        fmt::format(R"(,"sub":{{"ms":{},"deep":{{"x":{}}}}})", SomeValue(random), random->Below(3));
  if (random->OneIn(9)) event += R"(,"tags":["a",2])";
  if (random->OneIn(9)) event += R"(, "Spelled" : "so")";
  if (random->OneIn(5)) event += random->OneIn(2) ? R"(,"odd":{"y":1})" : R"(,"odd":5)";
  return event + "}\n";
}

std::vector<TestChunk> SomeChunks(Random* random) {
  std::vector<TestChunk> chunks;
  for (std::uint64_t second = 1'700'000'000; second < 1'700'000'000 + 4; ++second) {
    for (const char* type : {"api", "web"}) {
      TestChunk& chunk = chunks.emplace_back();
      chunk.key = fmt::format("{}:1:0:{}:click:chunk{}", second, type, random->Below(9));
      for (std::uint64_t i = random->Below(200); i > 0; --i)
        chunk.events += SomeEvent(second, random);
      if (chunk.events.empty()) chunk.events = "{}\n";
    }
  }
  return chunks;
}

std::string SomeField(Random* random) {
  static constexpr std::array kFields = {"page",       "n",        "id",      "mixed", "sub.ms",
                                         "sub_ms",     "spelled",  "missing", "odd",   "sub.deep.x",
                                         "tags",       "tags[0]",  "type",    "time",  "epoch",
                                         "sub_deep_x", "\"page\"", "odd_y"};
  return std::string(OneOf(kFields, random));
}

std::string SomeCondition(Random* random) {
  static constexpr std::array kForms = {"{} = 'home'",
                                        "{} = 7",
                                        "{} > 5",
                                        "{} <= 1.5",
                                        "{} IS NULL",
                                        "{} LIKE '%a%'",
                                        "{} IN ('u77', 'a', 7)",
                                        "{} <> 'a'",
                                        "{} = 'id77'",
                                        "NOT {} = 'b'",
                                        "{} IS NOT NULL",
                                        "{} = '1'",
                                        "{} = true",
                                        "{} = 1.5"};
  const std::string_view form = OneOf(kForms, random);
  std::string condition = fmt::format(fmt::runtime(form), SomeField(random));
  if (random->OneIn(5)) condition = fmt::format("({} OR {} = 3)", condition, SomeField(random));
  return condition;
}

std::string SomeQuery(Random* random) {
  static constexpr std::array kAggregates = {"count(*)",
                                             "count({})",
                                             "sum({})",
                                             "avg({})",
                                             "min({})",
                                             "max({})",
                                             "count(DISTINCT {})",
                                             "percentile_cont(0.5) WITHIN GROUP (ORDER BY {})",
                                             "stddev({})",
                                             "count(*) FILTER (WHERE {} = 7)",
                                             "sum({} * 2)"};
  static constexpr std::array kKeys = {"{}", "lower({})", "date_bin('2 s', time)",
                                       "coalesce({}, 'none')", "extract(epoch FROM time)"};
  std::string where;
  for (std::uint64_t i = random->Below(3); i > 0; --i) {
    where += (where.empty() ? " WHERE " : " AND ") + SomeCondition(random);
  }
  if (random->OneIn(4)) {
    where += std::string(where.empty() ? " WHERE " : " AND ") +
             "time >= '2023-11-14T22:13:20.4Z' AND time < '2023-11-14T22:13:22.7Z'";
  }
  if (random->OneIn(3)) {
    return fmt::format(
        "SELECT {}, {}, time, random() FROM events{} ORDER BY time DESC, {} LIMIT {}",
        SomeField(random), random->OneIn(4) ? "event" : SomeField(random), where, SomeField(random),
        1 + random->Below(50));
  }
  const std::string key = fmt::format(fmt::runtime(OneOf(kKeys, random)), SomeField(random));
  const std::string other = SomeField(random);
  std::string sql = fmt::format("SELECT {} AS k, {} AS l", key, other);
  for (std::uint64_t i = 1 + random->Below(3); i > 0; --i) {
    sql += ", " + fmt::format(fmt::runtime(OneOf(kAggregates, random)), SomeField(random));
  }
  return sql + " FROM events" + where + " GROUP BY k, l ORDER BY k, l";
}

TEST(ColumnScanTest, AnswersAsEventsDo) {
  constexpr std::uint64_t kSeeds = 30;
  constexpr int kQueries = 40;
  std::size_t answered = 0;
  for (std::uint64_t seed = 0; seed < kSeeds; ++seed) {
    Random random(seed);
    const std::vector<TestChunk> chunks = SomeChunks(&random);
    std::vector<TestChunk> known = chunks;
    if (random.OneIn(2)) known.erase(known.begin() + 2);  // it came later
    if (random.OneIn(2)) {                                // it was removed
      known.push_back({.key = "1700000009:1:0:web:click:chunk1", .events = "{\"page\":\"x\"}\n"});
    }
    const Columns columns = MakeColumns(known, 1 + random.Below(8));
    for (int i = 0; i < kQueries; ++i) {
      const std::string sql = SomeQuery(&random);
      if (!ParseSql(sql, {}).ok()) continue;  // it makes no sense: avg(time)
      const Asked asked = AskColumns(sql, chunks, columns);
      ASSERT_EQ(asked.answer, AskEvents(sql, chunks)) << "seed " << seed << ": " << sql;
      answered += asked.by_events <= chunks.size() - known.size() + 1 ? 1 : 0;
    }
  }
  EXPECT_GT(answered, kSeeds * kQueries / 4);  // by columns
}

constexpr std::string_view kWeb = "1700000000:1:0:web:click:chunk0";

TEST(ColumnScanTest, CountsWarningsAsEventsDo) {
  std::vector<TestChunk> chunks = {{.key = std::string(kWeb)}};
  for (int i = 0; i < 90; ++i) {
    chunks[0].events += fmt::format("{{\"n\":{},\"v\":{}}}\n", i, i % 3 == 0 ? "\"7\"" : "7");
  }
  const Columns columns = MakeColumns(chunks);
  for (const char* sql :
       {"SELECT count(*) FROM events WHERE v > 5", "SELECT count(*) FROM events WHERE n > 'five'",
        "SELECT sum(v), max(v + 1), count(DISTINCT lower(v)) FROM events",
        "SELECT lower(v), count(*) FROM events GROUP BY 1",
        "SELECT length(event::text) FROM events WHERE v = 7"}) {
    const std::string warnings = AskColumns(sql, chunks, columns).warnings;
    EXPECT_NE(warnings, "") << sql;
    EXPECT_TRUE(AnswerWithWarnings(sql, chunks).ends_with(warnings)) << sql << warnings;
  }
}

// So many events that some fields have too many values to be kept.
TestChunk LargeChunk(std::string_view key, std::uint64_t seed) {
  Random random(seed);
  TestChunk chunk{.key = std::string(key), .events = {}};
  for (int i = 0; i < 20'000; ++i) {
    chunk.events += fmt::format(R"({{"page":"p{}","request":"{:016x}","ms":{:.3f}}})",
                                random.Below(5), random.Next(), random.Below(1 << 20) / 1000.0);
    chunk.events += '\n';
  }
  return chunk;
}

// Together the strings are far more than one row may build, and more than are kept of words.
TEST(ColumnScanTest, BuildsLongStringsOfManyWordsAsEventsDo) {
  TestChunk chunk;
  for (int i = 0; i < 400; ++i) chunk.events += fmt::format("{{\"w\":\"w{}\"}}\n", i % 40);
  const std::string sql =
      "SELECT count(DISTINCT replace(lpad(w, 10000, 'x'), 'x', lpad('', 50, 'y'))) FROM events";
  const Asked asked = AskColumns(sql, {chunk}, MakeColumns({chunk}));
  EXPECT_EQ(asked.by_events, 0U);
  EXPECT_EQ(asked.answer, "2:40|\n");
}

TEST(ColumnScanTest, FindsOneIdWithoutReadingTheOtherChunks) {
  std::vector<TestChunk> chunks;
  for (std::uint64_t i = 0; i < 5; ++i) {
    chunks.push_back(LargeChunk(fmt::format("1700000000:1:0:web:click:chunk{}", i), i));
  }
  chunks[3].events += "{\"page\":\"here\",\"request\":\"wanted\"}\n";
  const Columns columns = MakeColumns(chunks);
  const Asked found =
      AskColumns("SELECT page FROM events WHERE request = 'wanted'", chunks, columns);
  EXPECT_EQ(found.answer, "6:here|\n");
  EXPECT_EQ(found.by_events, 1U);
  const Asked groups = AskColumns(
      "SELECT page, count(*), avg(ms) FROM events WHERE ms > 500 GROUP BY page", chunks, columns);
  EXPECT_EQ(groups.by_events, 0U);
}

TEST(ColumnScanTest, TakesAQuarterOfTheChunks) {
  const TestChunk chunk = LargeChunk(kWeb, 1);
  ChunkInfo info = InfoOf(chunk);
  for (const std::uint32_t value_bytes : {1'000U, 100'000U, 300'000U, 1'000'000U}) {
    info.value_bytes = value_bytes;
    ColumnMaker maker;
    ASSERT_TRUE(maker.Add(info, chunk.events));
    Bytes bytes;
    (void)maker.Finish(0, &bytes);
    EXPECT_LT(bytes.size(), value_bytes / 4 + 100);
  }
}

TEST(ColumnScanTest, LeavesOddChunksToTheEvents) {
  const std::vector<TestChunk> chunks = {
      {.key = "1700000000:1:0:web:click:chunk0", .events = "{\"a\":1}\nno event\n"},
      {.key = "1700000000:1:0:web:click:chunk1", .events = "{\"a\":1,\"a\":2}\n"},
      {.key = "1700000000:1:0:web:click:chunk2", .events = "{\"a\":1} {}\n"},
      {.key = "1700000000:1:0:web:click:chunk3", .events = "{\"a\":1}\n"}};
  const Columns columns = MakeColumns(chunks);
  EXPECT_EQ(columns.refused, 3U);
  const Asked asked = AskColumns("SELECT count(*) FROM events WHERE a > 0", chunks, columns);
  EXPECT_EQ(asked.answer, "2:4|\n");
  EXPECT_EQ(asked.by_events, 3U);
}

TEST(ColumnScanTest, NoticesDamageBeforeItAddsAnything) {
  const std::vector<TestChunk> chunks = {LargeChunk(kWeb, 1)};
  Columns columns = MakeColumns(chunks);
  for (char& byte : columns.bytes) byte = static_cast<char>(byte ^ 1);
  const auto query = *ParseSql("SELECT page, count(*) FROM events GROUP BY page", {});
  Partial partial(query.get());
  ColumnScan scan(query.get(), &partial, [&](const FilePart& part) -> StatusOr<Bytes> {
    return columns.bytes.substr(part.offset, part.size);  // as if the CRC were right
  });
  const ChunkKey key = *ParseChunkKey(kWeb);
  const std::vector<ColumnScan::Chunk> wanted = {{.place = 0, .key = &key}};
  EXPECT_EQ(scan.Add(columns.file.blocks[0], wanted).status().code(), StatusCode::kDataLoss);
  EXPECT_EQ(partial.groups(), 0U);
}

TEST(ColumnFileTest, IsReadAsItWasWritten) {
  Columns columns = MakeColumns({LargeChunk(kWeb, 1)});
  columns.file.bucket = "events";
  columns.file.hour = 472'222;
  columns.file.state = "state";
  const Bytes end = EncodeColumnDirectory(columns.file);
  const Bytes file = columns.bytes + end;
  const ByteSpan trailer = ByteSpan(file).substr(file.size() - kColumnTrailerBytes);
  const auto part = FindColumnDirectory(trailer, file.size());
  ASSERT_TRUE(part.ok());
  const ByteSpan directory = ByteSpan(file).substr(part->offset, part->size);
  EXPECT_EQ(Crc32c(directory), part->crc);
  const auto read = DecodeColumnDirectory(directory, file.size());
  ASSERT_TRUE(read.ok()) << ToString(read.status());
  EXPECT_EQ(read->hour, 472'222U);
  EXPECT_EQ(EncodeColumnDirectory(*read), end);
  // Parts must lie in the file.
  EXPECT_FALSE(DecodeColumnDirectory(directory, 1000).ok());
  EXPECT_FALSE(FindColumnDirectory(trailer.substr(1), file.size()).ok());
}

// A file of another version of the code that says it has the same format must mean the same.
TEST(ColumnFileTest, KeepsItsMeaning) {
  const std::string path = CARILLON_TEST_DATA "/golden/columns_v1";
  TestChunk chunk{.key = std::string(kWeb), .events = {}};
  for (int i = 0; i < 300; ++i) {
    chunk.events += fmt::format(R"({{"page":"p{}","ms":{}.5,"id":"u{}","ok":{},"sub":{{"n":{}}}}})",
                                i % 3, i, i * 7, i % 2 == 0, i - 100);
    chunk.events += '\n';
  }
  if (std::getenv("CARILLON_WRITE_GOLDEN") != nullptr) {
    const Columns made = MakeColumns({chunk});
    std::ofstream(path) << made.bytes << EncodeColumnDirectory(made.file);
  }
  std::ifstream file(path);
  Columns columns{.file = {}, .bytes = Bytes(std::istreambuf_iterator<char>(file), {})};
  const ByteSpan bytes = columns.bytes;
  const auto part =
      FindColumnDirectory(bytes.substr(bytes.size() - kColumnTrailerBytes), bytes.size());
  ASSERT_TRUE(part.ok()) << ToString(part.status());
  const auto read = DecodeColumnDirectory(bytes.substr(part->offset, part->size), bytes.size());
  ASSERT_TRUE(read.ok()) << ToString(read.status());
  columns.file = *read;
  const std::string sql =
      "SELECT page, ok, sum(ms), min(sub.n), count(DISTINCT id) FROM events WHERE ms > 9 "
      "GROUP BY page, ok ORDER BY page, ok";
  const Asked asked = AskColumns(sql, {chunk}, columns);
  EXPECT_EQ(asked.by_events, 0U);
  EXPECT_EQ(asked.answer, AskEvents(sql, {chunk}));
}

TEST(ColumnFileTest, KnowsWhereAFieldSurelyIs) {
  using enum FieldPlace::Kind;
  const Columns columns = MakeColumns(
      {{.key = std::string(kWeb),
        .events = R"({"page":1,"userId":2,"a":{"b":3,"c_d":4},"a_b":5,"l":[6],"Two":7,"two":8})"
                  "\n"}});
  const auto kind_of = [&](std::vector<std::string> path, bool folds) {
    return Find(columns.file.blocks[0], {.parts = std::move(path), .folds = folds}).kind;
  };
  EXPECT_NE(kind_of({"page"}, true), kUnsure);
  EXPECT_NE(kind_of({"page"}, true), kNowhere);
  EXPECT_EQ(kind_of({"userid"}, false), kNowhere);
  EXPECT_NE(kind_of({"userid"}, true), kNowhere);
  EXPECT_NE(kind_of({"a_c_d"}, true), kUnsure);
  EXPECT_EQ(kind_of({"a_b"}, true), kUnsure);  // two fields match
  EXPECT_EQ(kind_of({"two"}, true), kUnsure);
  EXPECT_NE(kind_of({"two"}, false), kUnsure);
  EXPECT_EQ(kind_of({"a"}, true), kUnsure);  // an object
  EXPECT_EQ(kind_of({"l", "0"}, true), kUnsure);
  EXPECT_EQ(kind_of({"l_0"}, true), kUnsure);
  EXPECT_EQ(kind_of({"l", "0"}, false), kUnsure);
  EXPECT_EQ(kind_of({"missing"}, true), kNowhere);
}

}  // namespace
}  // namespace carillon::sql
