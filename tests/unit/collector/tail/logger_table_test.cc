// Reads the default output of many loggers as the agent does (tests/data/samples/README.md).
#include <fstream>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/ingest/event_meaning.h"
#include "base/ingest/json_text.h"
#include "base/text/split.h"
#include "base/time/event_time.h"
#include "collector/tail/tail_event.h"

namespace carillon {
namespace {

class LoggerTableTest : public ::testing::Test {
 protected:
  template <typename Check>
  static void ForEachRow(const Check& check) {
    std::ifstream file(CARILLON_TEST_DATA "/samples/logger_table.ndjson");
    int rows = 0;
    for (std::string line; std::getline(file, line); ++rows) {
      JsonDocument row;
      ASSERT_TRUE(row.Parse(line).ok()) << line;
      SCOPED_TRACE(line.substr(0, 240));
      check(row.root());
    }
    EXPECT_GT(rows, 100);
  }

  // As a file gives them: without the empty ones.
  static std::vector<StreamLine> LinesOfEntry(std::string_view text) {
    std::vector<StreamLine> lines;
    while (!text.empty()) {
      const std::string_view line = TakeLine(&text);
      const std::uint64_t end = lines.size() + 1;
      if (!line.empty()) lines.push_back({.text = line, .first_end = end, .end = end});
    }
    return lines;
  }

  static void ExpectMeaning(JsonValue row, std::string_view event) {
    JsonDocument document;
    ASSERT_TRUE(document.Parse(event).ok());
    MeaningReader reader;
    const EventMeaning& meaning = reader.Read(document.root());
    EXPECT_EQ(meaning.level ? NameOfLevel(*meaning.level) : "", row["level"].Text());
    EXPECT_EQ(meaning.trace_id.value_or(""), row["trace_id"].Text());
    EXPECT_EQ(meaning.duration_ms ? fmt::format("{}", *meaning.duration_ms) : "",
              row["duration_ms"].Text());
    if (row["message"].exists()) {
      EXPECT_EQ(meaning.message.value_or(""), row["message"].Text());
    }
  }
};

TEST_F(LoggerTableTest, EachEntryIsOneEventWithItsMeaning) {
  ForEachRow([](JsonValue row) {
    const std::string text = "starting\n" + row["text"].Text() + "\nlistening on port 80";
    const JoinedLines joined = JoinTraces(LinesOfEntry(text), {.flush = true});
    ASSERT_EQ(joined.events.size(), 3U);
    SentEvents events;
    LineReader().Add(joined.events[1], {.format = LineFormat::kJson}, &events);
    ExpectMeaning(row, events.event(0).json);
  });
}

TEST_F(LoggerTableTest, AnEntryMeansTheSameWithinAString) {
  ForEachRow([](JsonValue row) {
    const std::string wrapped = fmt::format(R"({{"log":{}}})", row["text"].raw());
    ExpectMeaning(row, wrapped);
    ExpectMeaning(row, fmt::format(R"({{"message":{}}})", JsonString(wrapped)));
  });
}

TEST_F(LoggerTableTest, EachEntryHasItsTime) {
  constexpr std::int64_t kNow = 1'798'761'600;
  ForEachRow([](JsonValue row) {
    if (!row["time"].exists()) return;
    const std::string text = row["text"].Text();
    const std::string_view line = LinesOfEntry(text).front().text;
    SentEvents events;
    if (line.starts_with('{')) {
      LineReader().Add({.text = line}, {.format = LineFormat::kJson}, &events);
    } else {
      JoinedLog log = LogJoiner({}).Join({{.text = line, .end = 1}}, {.flush = true}, kNow);
      LineReader().Add(&log.events.at(0), {}, &events);
    }
    EXPECT_EQ(TextOfTime(events.event(0).time_us.value_or(0) / kSecondUs * kSecondUs),
              row["time"].Text());
  });
}

}  // namespace
}  // namespace carillon
