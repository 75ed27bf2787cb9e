#include "tools/load/input_reader.h"

#include <fstream>
#include <set>
#include <sstream>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/tools/carillon/support.h"

namespace carillon {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::SizeIs;

std::string Sample(const std::string& name) {
  std::ifstream file(std::string(CARILLON_TEST_DATA) + "/samples/" + name, std::ios::binary);
  std::ostringstream text;
  text << file.rdbuf();
  return text.str();
}

std::vector<Kept> Good(const std::string& name, const FieldChoices& choices) {
  std::vector<Kept> events = ReadEvents(FromText(Sample(name)), InputFormat::kAuto, choices);
  for (const Kept& event : events) EXPECT_EQ(event.problem, "") << name << ":" << event.line;
  return events;
}

TEST(DetectFormatTest, KnowsFormatsByTheirFirstLine) {
  EXPECT_EQ(DetectFormat("{\"a\":1}\n{\"a\":2}\n", false), InputFormat::kNdjson);
  EXPECT_EQ(DetectFormat("\n {\"a\":\"}{\\\"\"} \n", false), InputFormat::kNdjson);
  EXPECT_EQ(DetectFormat("[{\"a\":1}", false), InputFormat::kJson);
  EXPECT_EQ(DetectFormat("{\n  \"a\": 1\n}", false), InputFormat::kJson);
  EXPECT_EQ(DetectFormat("{\"a\":1}{\"a\":2}\n", false), InputFormat::kJson);
  EXPECT_EQ(DetectFormat(Sample("access.log"), false), InputFormat::kClf);
}

TEST(DetectFormatTest, WaitsForALineThatTells) {
  for (const char* beginning :
       {"", "{\"a\":1}", "{\"a\":\n", "1.2.3.4 - - [17/May", "Starting\n"}) {
    EXPECT_EQ(DetectFormat(beginning, false), std::nullopt) << beginning;
  }
  EXPECT_EQ(DetectFormat("", true), InputFormat::kNdjson);
  EXPECT_EQ(DetectFormat("{\"a\":1}", true), InputFormat::kNdjson);
  EXPECT_EQ(DetectFormat("1.2.3.4 - - [17/May", true), InputFormat::kLines);
  EXPECT_EQ(DetectFormat("Sales\n\ntime,user\n10:00,Ann\n", false), InputFormat::kCsv);
}

TEST(DetectFormatTest, PassesOverLinesThatAreNone) {
  EXPECT_EQ(DetectFormat("Listening on port 80\n{\"a\":1}\n", false), InputFormat::kNdjson);
  EXPECT_EQ(DetectFormat("\"b\":0}\n{\"a\":1}\n", false), InputFormat::kNdjson);
  EXPECT_EQ(DetectFormat("[main] INFO up\n[{\"a\":1}]", false), InputFormat::kJson);
}

TEST(DetectFormatTest, TakesABrokenFirstLineForOneOfNdjson) {
  EXPECT_EQ(DetectFormat("{\"a\":\n{\"a\":2}\n", true), InputFormat::kNdjson);
  EXPECT_EQ(DetectFormat("{\"a\":\"" + std::string(70'000, 'x'), true), InputFormat::kNdjson);
}

// Ends with an error instead of an end.
class BrokenSource final : public ByteSource {
 public:
  explicit BrokenSource(std::string text) : text_(std::move(text)) {}
  StatusOr<std::size_t> Read(char* to, std::size_t size) override {
    if (text_.empty()) return DataLoss("cut");
    const std::size_t taken = text_.copy(to, size);
    text_.erase(0, taken);
    return taken;
  }
  std::uint64_t position() const override { return 0; }

 private:
  std::string text_;
};

TEST(InputReaderTest, GivesWhatCameBeforeAnError) {
  const std::string event = R"({"timestamp":1,"type":"A"})";
  auto reader = InputReader::Open(std::make_unique<BrokenSource>(event + "\n" + event + "\n{\"ti"),
                                  InputFormat::kAuto, {});
  ASSERT_TRUE(reader.ok());
  for (int i = 0; i < 2; ++i) EXPECT_EQ((*reader)->Next().value()->text, event);
  EXPECT_EQ((*reader)->Next().status().code(), StatusCode::kDataLoss);
}

TEST(InputReaderTest, ReadsWebhooks) {
  FieldChoices choices;
  choices.time = Epoch{1428415043};
  choices.type_pointer = "/event";
  const auto events = Good("github_webhooks.ndjson", choices);
  ASSERT_THAT(events, SizeIs(20));
  std::istringstream lines(Sample("github_webhooks.ndjson"));
  for (const Kept& event : events) {
    std::string line;
    std::getline(lines, line);
    EXPECT_EQ(event.text, line);
    EXPECT_EQ(event.epoch, 1428415043u);
  }
}

TEST(InputReaderTest, ReadsEarthquakes) {
  FieldChoices choices;
  choices.time_pointer = "/properties/time";
  choices.time_format = TimeFormat{TimeKind::kUnixMs, ""};
  choices.type_pointer = "/properties/type";
  const auto events = Good("earthquakes.ndjson", choices);
  ASSERT_THAT(events, SizeIs(40));
  EXPECT_THAT(events[0].text, HasSubstr(fmt::format("\"time\": {}", events[0].epoch)));
}

TEST(InputReaderTest, ReadsFlights) {
  FieldChoices choices;
  choices.time_pointer = "/date";
  choices.time_format = TimeFormat{TimeKind::kStrptime, "%Y/%m/%d %H:%M"};
  choices.type = "flight";
  choices.subtype_pointer = "/origin";
  const auto events = Good("flights.json", choices);
  ASSERT_THAT(events, SizeIs(50));
  EXPECT_EQ(events[0].epoch, 978310020u);
  EXPECT_EQ(events[0].type, "flight");
  EXPECT_EQ(events[0].subtype, "DTW");
  EXPECT_THAT(Sample("flights.json"), HasSubstr(events[49].text));
}

TEST(InputReaderTest, ReadsAccessLogs) {
  const auto events = Good("access.log", {});
  ASSERT_THAT(events, SizeIs(41));
  EXPECT_EQ(events[0].epoch, 1431857103u);
  EXPECT_EQ(events[0].type, "access");
  EXPECT_EQ(events[0].subtype, "");
}

TEST(InputReaderTest, LetsAccessLogsBeFiledByTheirFields) {
  FieldChoices choices;
  choices.type_pointer = "/method";
  choices.subtype_pointer = "/status";
  const auto events = Good("access.log", choices);
  EXPECT_EQ(events[0].type, "GET");
  EXPECT_EQ(events[0].subtype, "200");
}

TEST(InputReaderTest, GivesTheSameHoweverTheBytesCome) {
  const std::string text = "\xEF\xBB\xBF" + Sample("access.log");
  const auto whole = ReadEvents(FromText(text), InputFormat::kAuto, {});
  for (const std::size_t step : {1u, 7u, 4093u}) {
    EXPECT_EQ(Texts(ReadEvents(FromText(text, step), InputFormat::kAuto, {})), Texts(whole));
  }
}

TEST(InputReaderTest, ReadsLinesThatACarriageReturnEnds) {
  for (const char* name : {"access.log", "earthquakes.ndjson"}) {
    std::string text = Sample(name);
    const auto whole = ReadEvents(FromText(text), InputFormat::kAuto, {});
    std::replace(text.begin(), text.end(), '\n', '\r');
    EXPECT_EQ(Texts(ReadEvents(FromText(text), InputFormat::kAuto, {})), Texts(whole));
  }
}

TEST(InputReaderTest, ReadsTables) {
  const auto events = ReadEvents(FromText("timestamp;type;user\r\n2026-12-18 15:00:01;WEB;Ann\r\n"),
                                 InputFormat::kAuto, {});
  ASSERT_THAT(events, SizeIs(1));
  EXPECT_EQ(events[0].problem, "");
  EXPECT_EQ(events[0].text, R"({"timestamp":"2026-12-18 15:00:01","type":"WEB","user":"Ann"})");
  EXPECT_EQ(events[0].epoch, 1797606001u);
}

TEST(InputReaderTest, ReadsLogsByTheTimesTheirLinesBeginWith) {
  const struct {
    std::string line;
    std::string time;
  } kLines[] = {{"2026-12-18 15:00:01,123 INFO up", "2026-12-18 15:00:01,123"},
                {"[2026-12-18T15:00:01.5Z] up", "2026-12-18T15:00:01.5Z"},
                {"2026-12-18T16:00:01+01:00 web1 app[7]: up", "2026-12-18T16:00:01+01:00"},
                {"2026/12/18 15:00:01 [error] 812#812: *1 open()", "2026/12/18 15:00:01"},
                {"2026-12-18 16:00:01 +0100: up", "2026-12-18 16:00:01 +0100"}};
  for (const auto& [line, time] : kLines) {
    const auto events = ReadEvents(FromText(line + "\n  at main\n"), InputFormat::kAuto, {});
    ASSERT_THAT(events, SizeIs(1));
    EXPECT_EQ(events[0].text,
              fmt::format(R"({{"time":"{}","message":"{}\n  at main"}})", time, line));
    for (const Kept& event : events) EXPECT_EQ(event.epoch, 1797606001u) << line;
    EXPECT_EQ(events[0].type, "log");
  }
}

TEST(InputReaderTest, GoesOnBehindABadLine) {
  const auto events = ReadEvents(
      FromText("{\"timestamp\":1,\"type\":\"A\"}\n{oops}\n\n{\"timestamp\":2,\"type\":\"B\"}\n"),
      InputFormat::kAuto, {});
  ASSERT_THAT(events, SizeIs(3));
  EXPECT_THAT(events[1].problem, HasSubstr("no JSON"));
  EXPECT_EQ(events[1].source, "{oops}");
  EXPECT_EQ(events[1].line, 2u);
  EXPECT_EQ(events[2].type, "B");
  EXPECT_EQ(events[2].line, 4u);
}

TEST(InputReaderTest, TakesNoHalfLineOfAnAccessLogForAWholeOne) {
  const std::string line =
      R"(1.2.3.4 - - [17/May/2015:10:05:03 +0000] "GET / HTTP/1.1" 200 5824 "-" "curl/8")";
  for (std::size_t end = line.size() / 2; end < line.size(); ++end) {
    const std::string text = line + '\n' + line.substr(0, end);
    const auto events = ReadEvents(FromText(text), InputFormat::kAuto, {});
    ASSERT_THAT(events, SizeIs(2));
    EXPECT_NE(events[1].problem, "") << end;
  }
  const auto whole = ReadEvents(FromText(line + '\n' + line), InputFormat::kAuto, {});
  EXPECT_EQ(whole[1].problem, "");
}

TEST(InputReaderTest, KeepsTheSourceOfABadAccessLogLine) {
  const auto events = ReadEvents(FromText("nonsense\n"), InputFormat::kClf, {});
  ASSERT_THAT(events, SizeIs(1));
  EXPECT_EQ(events[0].source, "nonsense");
  EXPECT_THAT(events[0].problem, HasSubstr("invalid access log line"));
}

}  // namespace
}  // namespace carillon
