#include "server/query/counts/block_counter.h"

#include <gtest/gtest.h>

#include "base/random.h"
#include "query/compute.h"
#include "query/parser/sql.h"

namespace carillon {
namespace {

constexpr std::uint64_t kCountedHour = 1'700'002'800;

std::vector<Second> RandomSeconds(Random* random, std::uint64_t length) {
  std::vector<Second> seconds;
  for (std::uint64_t at = random->Next() % 20; at < length;
       at += 1 + random->Next() % (length / 30)) {
    Second& second = seconds.emplace_back(Second{.epoch = Epoch(kCountedHour + at), .dc = "1"});
    for (std::uint64_t number = random->Next() % 4; number > 0; --number) {
      const std::string type(1, static_cast<char>('A' + random->Next() % 5));
      second.chunks.push_back(
          {.key = {second.epoch, "1", "c", type, random->Next() % 2 == 0 ? "" : "app", number},
           .events = static_cast<std::uint32_t>(random->Next() % 300),
           .value_bytes = 9});
    }
  }
  return seconds;
}

struct Counted {
  Bytes rows;
  EpochSet left;
};

// `step` 0: without a block.
Counted CountWith(const std::string& text, const std::vector<Second>& seconds, std::uint64_t step,
                  const EpochRange& range) {
  const auto query = sql::ParseSql(text, {});
  EXPECT_TRUE(query.ok()) << text;
  sql::Partial partial(query->get());
  Counted counted;
  counted.left.Add(range);
  if (step != 0) {
    CountBlockBuilder builder(kCountedHour, step);
    for (const Second& second : seconds) builder.Add(second);
    const Bytes bytes = builder.Finish();
    BlockCounter counter(query->get(), &partial);
    EXPECT_TRUE(counter.Read(*CountBlock::Decode(bytes), range, &counted.left).ok());
  }
  sql::Scan scan(query->get(), &partial);
  for (const Second& second : seconds) {
    if (!counted.left.Overlaps(EpochsFrom(second.epoch.value(), second.epoch.value() + 1)))
      continue;
    for (const ChunkInfo& chunk : second.chunks) {
      EXPECT_TRUE(scan.AddCount(chunk.key, chunk.events).ok());
    }
  }
  counted.rows = sql::EncodeRows(*sql::Finish(**query, partial));
  return counted;
}

TEST(BlockCounterTest, CountsAsTheChunksDo) {
  const std::vector<std::string> queries = {
      "count(*) FROM events",
      "type, subtype, count(*) FROM events GROUP BY 1, 2",
      "date_bin('1 min', time), count(*) FROM events WHERE type <> 'B' GROUP BY 1",
      "date_bin('90 s', time), type, count(*) FROM events GROUP BY 1, 2",
      "date_bin('7 min', time), count(*) FROM events GROUP BY 1",
      "epoch - epoch % 600, count(*) FROM events GROUP BY 1",
      "epoch / 300 * 300, count(*) FROM events GROUP BY 1",
      "epoch % 59 = 0, count(*) FROM events GROUP BY 1",
      "extract(minute FROM time) % 2, count(*) FROM events GROUP BY 1",
      "count(*) FILTER (WHERE epoch % 120 < 60), count(DISTINCT type) FROM events",
      "count(*) FROM events WHERE epoch = 1700002830 OR type = 'A'",
      "count(*) FROM events WHERE type = 'A' OR epoch NOT BETWEEN 1700002810 AND 1700002840",
      "min(epoch), max(epoch), sum(epoch) FROM events",
  };
  for (std::uint32_t seed = 0; seed < 40; ++seed) {
    Random random(seed);
    const std::uint64_t step = seed % 2 == 0 ? 1 : 60;
    const std::uint64_t length = step * kBlockSteps;
    const std::vector<Second> seconds = RandomSeconds(&random, length);
    const std::uint64_t cut = seed % 4 < 2 ? 0 : random.Next() % (length / 2);
    const EpochRange range = EpochsFrom(kCountedHour + cut, kCountedHour + length - cut / 2);
    for (const std::string& query : queries) {
      const std::string text = "SELECT " + query + " ORDER BY 1";
      EXPECT_EQ(CountWith(text, seconds, step, range).rows, CountWith(text, seconds, 0, range).rows)
          << "seed " << seed << ": " << text;
    }
  }
}

TEST(BlockCounterTest, LeavesOnlyWhatTheQueryTellsApartOrACommitDidNotCount) {
  const EpochRange hour = EpochsFrom(kCountedHour, kCountedHour + kHourSeconds);
  const auto second_with = [](std::uint64_t at, std::uint32_t events) {
    const Epoch epoch(kCountedHour + at);
    return Second{.epoch = epoch,
                  .dc = "1",
                  .chunks = {{.key = {epoch, "1", "c", "A", "", 1}, .events = events}}};
  };
  const std::string by_minute = "SELECT date_bin('1 min', time), count(*) FROM events GROUP BY 1";
  EXPECT_TRUE(CountWith(by_minute, {second_with(70, 3)}, 60, hour).left.empty());
  const std::vector second_minute = {EpochsFrom(kCountedHour + 60, kCountedHour + 120)};
  EXPECT_EQ(CountWith(by_minute, {second_with(70, 0)}, 60, hour).left.ranges(), second_minute);
  EXPECT_EQ(
      CountWith("SELECT epoch, count(*) FROM events GROUP BY 1", {second_with(70, 3)}, 60, hour)
          .left.ranges(),
      second_minute);
}

TEST(CountBlockTest, RefusesEveryShorterBlock) {
  Random random(1);
  CountBlockBuilder builder(kCountedHour, 1);
  for (const Second& second : RandomSeconds(&random, kBlockSteps)) builder.Add(second);
  const Bytes bytes = builder.Finish();
  EXPECT_TRUE(CountBlock::Decode(bytes).ok());
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    EXPECT_FALSE(CountBlock::Decode(ByteSpan(bytes).substr(0, size)).ok()) << size;
  }
}

}  // namespace
}  // namespace carillon
