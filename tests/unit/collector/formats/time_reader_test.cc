#include "collector/formats/time_reader.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/ids.h"

namespace carillon {
namespace {

using ::testing::HasSubstr;

StatusOr<Epoch> ReadWith(TimeReader* reader, std::string_view text) {
  ASSIGN_OR_RETURN(const std::int64_t us, reader->Read(text));
  return Epoch{static_cast<std::uint64_t>(us / 1'000'000)};
}

StatusOr<Epoch> ParseTimeText(const TimeFormat& format, std::string_view text,
                              bool* is_local = nullptr) {
  TimeReader reader(format);
  StatusOr<Epoch> epoch = ReadWith(&reader, text);
  if (is_local != nullptr) *is_local = reader.was_local();
  return epoch;
}

StatusOr<Epoch> ParseUnixTime(std::string_view text) {
  return ParseTimeText({TimeKind::kUnix}, text);
}
StatusOr<Epoch> ParseUnixMillis(std::string_view text) {
  return ParseTimeText({TimeKind::kUnixMs}, text);
}
StatusOr<Epoch> ParseRfc3339(std::string_view text) {
  return ParseTimeText({TimeKind::kRfc3339}, text);
}
StatusOr<Epoch> ParseClfTime(std::string_view text) {
  return ParseTimeText({TimeKind::kClf}, text);
}
StatusOr<Epoch> ParseWithPattern(const std::string& pattern, std::string_view text) {
  return ParseTimeText({TimeKind::kStrptime, pattern}, text);
}

std::string Error(const StatusOr<Epoch>& epoch) {
  return epoch.ok() ? "" : std::string(Message(epoch.status()));
}

TEST(TimeTextTest, ReadsSecondsAndCutsTheirFractions) {
  EXPECT_EQ(ParseUnixTime("1428415043").value(), Epoch{1428415043});
  EXPECT_EQ(ParseUnixTime("1428415043.999").value(), Epoch{1428415043});
}

TEST(TimeTextTest, ReadsMilliseconds) {
  EXPECT_EQ(ParseUnixMillis("1517363399650").value(), Epoch{1517363399});
}

TEST(TimeTextTest, SaysThatSecondsMayBeMillisecondsAndTheReverse) {
  EXPECT_THAT(Error(ParseUnixTime("1517363399650")), HasSubstr("milliseconds?"));
  EXPECT_THAT(Error(ParseUnixMillis("1517363399")), HasSubstr("in seconds?"));
}

TEST(TimeTextTest, RefusesTimesBefore1970) {
  EXPECT_THAT(Error(ParseUnixTime("-1")), HasSubstr("before 1970"));
  EXPECT_THAT(Error(ParseRfc3339("1969-12-31T23:59:59Z")), HasSubstr("before 1970"));
}

TEST(TimeTextTest, RefusesWhatIsNoNumber) {
  for (const char* text : {"", "x", "1 ", "1e5", "0x10", "nan", "inf", "1.2.3"}) {
    EXPECT_FALSE(ParseUnixTime(text).ok()) << text;
  }
}

TEST(TimeTextTest, ReadsRfc3339InUtc) {
  EXPECT_EQ(ParseRfc3339("2015-04-07T13:57:23Z").value(), Epoch{1428415043});
  EXPECT_EQ(ParseRfc3339("2015-04-07t13:57:23.75z").value(), Epoch{1428415043});
}

TEST(TimeTextTest, ReadsRfc3339WithAnOffset) {
  EXPECT_EQ(ParseRfc3339("2015-04-07 15:57:23+02:00").value(), Epoch{1428415043});
  EXPECT_EQ(ParseRfc3339("2015-04-07T09:27:23-04:30").value(), Epoch{1428415043});
}

TEST(TimeTextTest, CountsALeapSecondAsTheNextOne) {
  EXPECT_EQ(ParseRfc3339("2016-12-31T23:59:60Z").value(), Epoch{1483228800});
}

TEST(TimeTextTest, RefusesRfc3339ThatIsIncompleteOrDoesNotExist) {
  for (const char* text :
       {"2015-04-07T13", "2015-04", "2015-04-07T13:57:23.Z", "2015-02-29T00:00:00Z",
        "2015-13-01T00:00:00Z", "2015-04-07T24:00:00Z", "2015-04-07T13:57:23Z ",
        "2015-04-07T13:57:23+2:00", "+015-04-07T13:57:23Z", "2015-04-07T13:57:23."}) {
    EXPECT_FALSE(ParseRfc3339(text).ok()) << text;
  }
}

TEST(TimeTextTest, ReadsTheTimeOfAccessLogs) {
  EXPECT_EQ(ParseClfTime("17/May/2015:10:05:03 +0000").value(), Epoch{1431857103});
  EXPECT_EQ(ParseClfTime("17/May/2015:12:05:03 +0200").value(), Epoch{1431857103});
}

TEST(TimeTextTest, RefusesTimesThatAccessLogsDoNotHave) {
  for (const char* text : {"17/Mai/2015:10:05:03 +0000", "17/May/2015:10:05:03",
                           "32/May/2015:10:05:03 +0000", "17/May/2015:10:05:03 +0000]", "-"}) {
    EXPECT_FALSE(ParseClfTime(text).ok()) << text;
  }
}

TEST(TimeTextTest, ReadsAPatternAsUtc) {
  EXPECT_EQ(ParseWithPattern("%Y/%m/%d %H:%M", "2001/01/01 00:47").value(), Epoch{978310020});
}

TEST(TimeTextTest, ReadsAPatternWithAZone) {
  EXPECT_EQ(ParseWithPattern("%Y-%m-%d %H:%M %z", "2001-01-01 02:47 +0200").value(),
            Epoch{978310020});
}

TEST(TimeTextTest, WantsTheWholeTextToMatchThePattern) {
  EXPECT_FALSE(ParseWithPattern("%Y/%m/%d", "2001/01/01 00:47").ok());
  EXPECT_FALSE(ParseWithPattern("%Y/%m/%d", "2001/01").ok());
  EXPECT_FALSE(ParseWithPattern("%Y", std::string("2001\0x", 6)).ok());
}

TEST(TimeTextTest, ReadsAFractionAndTheNameOfAZoneWithAPattern) {
  EXPECT_EQ(ParseWithPattern("%d.%m.%Y %H:%M:%S,%f", "01.01.2001 00:47:00,123").value(),
            Epoch{978310020});
  EXPECT_EQ(ParseWithPattern("%a %b %d %H:%M:%S %Z %Y", "Sun Dec 31 19:47:00 EST 2000").value(),
            Epoch{978310020});
  EXPECT_THAT(Error(ParseWithPattern("%Y-%m-%d %Z", "2001-01-01 IST")), HasSubstr("IST"));
  EXPECT_FALSE(ParseWithPattern("%Y-%m-%d %Z", "2001-01-01 ").ok());
  EXPECT_EQ(ParseWithPattern("%Y%%f", "2001%f").value(), Epoch{978307200});
}

TEST(TimeTextTest, TakesWhatLoggersWriteWithoutBeingToldHow) {
  const TimeFormat any;
  for (const char* text :
       {"2015-04-07T13:57:23.5Z", "2015-04-07 13:57:23,123", "2015/04/07 13:57:23",
        "2015-04-07 09:57:23 EDT", "2015-04-07T15:57:23+0200", "07/Apr/2015:13:57:23 +0000",
        "1428415043", "1428415043.75", "1428415043250", "1428415043250000000"}) {
    EXPECT_EQ(ParseTimeText(any, text).value_or(Epoch{}), Epoch{1428415043}) << text;
  }
  for (const std::int64_t number :
       {1428415043L, 1428415043000L, 1428415043000000L, 20150407135723L}) {
    EXPECT_EQ(TimeReader(any).ReadInteger(number).value_or(0), 1428415043000000) << number;
  }
  EXPECT_THAT(Error(ParseTimeText(any, "7. April, 13 Uhr")), HasSubstr("--time-format"));
}

TEST(TimeTextTest, TakesTimesWithoutAZoneAsOfTheZoneThatIsGiven) {
  TimeFormat any;
  any.zone = LocalZone::Parse("+02:00").value();
  bool is_local = false;
  for (const char* text : {"2015-04-07T15:57:23", "2015-04-07 15:57:23,5", "2015/04/07 15:57:23"}) {
    EXPECT_EQ(ParseTimeText(any, text, &is_local).value(), Epoch{1428415043}) << text;
    EXPECT_TRUE(is_local) << text;
  }
  for (const char* text : {"2015-04-07T13:57:23Z", "2015-04-07 09:57:23 EDT", "1428415043",
                           "2015-04-07T15:57:23+0200", "07/Apr/2015:13:57:23 +0000"}) {
    EXPECT_EQ(ParseTimeText(any, text, &is_local).value(), Epoch{1428415043}) << text;
    EXPECT_FALSE(is_local) << text;
  }
  EXPECT_EQ(ParseTimeText(any, "2015-04-07", &is_local).value(), Epoch{1428357600});
  TimeFormat pattern{TimeKind::kStrptime, "%d.%m.%Y %H:%M:%S", any.zone};
  EXPECT_EQ(ParseTimeText(pattern, "07.04.2015 15:57:23", &is_local).value(), Epoch{1428415043});
  EXPECT_TRUE(is_local);
  pattern.pattern += " %z";
  EXPECT_EQ(ParseTimeText(pattern, "07.04.2015 13:57:23 +0000", &is_local).value(),
            Epoch{1428415043});
  EXPECT_FALSE(is_local);
}

TEST(TimeTextTest, KnowsTheZonesOfTheSystem) {
  for (const char* none : {"", "Nowhere/Town", "../../../etc/passwd", "/etc/localtime", "Europe"}) {
    EXPECT_THAT(std::string(Message(LocalZone::Parse(none).status())), HasSubstr("Europe/Berlin"))
        << none;
  }
  const StatusOr<LocalZone> berlin = LocalZone::Parse("Europe/Berlin");
  if (!berlin.ok()) GTEST_SKIP() << "no tzdata here";
  EXPECT_EQ(berlin->ToUtc(1428422243).early, 1428415043);  // in summer
  EXPECT_EQ(berlin->ToUtc(1420074000).late, 1420070400);   // 2015-01-01 01:00
}

TEST(TimeTextTest, KnowsItsFormatsByName) {
  EXPECT_EQ(ParseTimeFormat("unix_ms")->kind, TimeKind::kUnixMs);
  EXPECT_EQ(ParseTimeFormat("strptime:%Y")->pattern, "%Y");
  EXPECT_FALSE(ParseTimeFormat("strptime:").ok());
  EXPECT_FALSE(ParseTimeFormat("UNIX").ok());
}

TEST(TimeTextTest, RefusesNumbersThatFitNoInteger) {
  EXPECT_FALSE(ParseTimeText({}, "1e+300").ok());
  EXPECT_FALSE(ParseTimeText({}, "-1e+300").ok());
}

TEST(TimeTextTest, ReadsPmBehindAFractionAndTheDaysOfSpreadsheets) {
  EXPECT_EQ(ParseWithPattern("%m/%d/%Y %I:%M:%S.%f %p", "04/07/2015 01:57:23.123 PM").value(),
            Epoch{1428415043});
  EXPECT_EQ(ParseTimeText({TimeKind::kExcel}, "42101.58151620").value(), Epoch{1428415043});
  EXPECT_FALSE(ParseTimeFormat("strptime:%F %I:%M").ok());
}

TEST(TimeTextTest, TakesTheNameOfAZoneAsTheGivenZoneMeansIt) {
  const StatusOr<LocalZone> shanghai = LocalZone::Parse("Asia/Shanghai");
  if (!shanghai.ok()) GTEST_SKIP() << "no tzdata here";
  EXPECT_EQ(ParseTimeText({.zone = *shanghai}, "2015-04-07 21:57:23 CST").value(),
            Epoch{1428415043});
  EXPECT_EQ(ParseTimeText({.zone = *shanghai}, "2015-04-07 13:57:23 UTC").value(),
            Epoch{1428415043});
  EXPECT_THAT(Error(ParseTimeText({}, "2015-04-07 19:27:23 IST")), HasSubstr("--zone"));
  TimeReader reader({});
  EXPECT_EQ(ReadWith(&reader, "2015-04-07 07:57:23 CST").value(), Epoch{1428415043});
  EXPECT_THAT(reader.Warnings(), ::testing::ElementsAre(HasSubstr("China")));
}

TEST(TimeTextTest, TellsThePassesOfARepeatedHourApartByTheirOrder) {
  const StatusOr<LocalZone> berlin = LocalZone::Parse("Europe/Berlin");
  if (!berlin.ok()) GTEST_SKIP() << "no tzdata here";
  constexpr std::uint64_t kMidnight = 1761436800;  // 2025-10-26 in UTC
  std::vector<std::pair<std::string, int>> minutes = {
      {"01:20", -40}, {"01:50", -10}, {"02:50", 50}, {"02:10", 70}, {"03:10", 130}, {"03:20", 140}};
  for (int direction = 0; direction < 2; ++direction) {
    TimeReader reader({.zone = *berlin});
    for (const auto& [clock, minute] : minutes) {
      EXPECT_EQ(ReadWith(&reader, "2025-10-26 " + clock).value(), Epoch{kMidnight + minute * 60})
          << clock;
    }
    EXPECT_THAT(reader.Warnings(), ::testing::ElementsAre(HasSubstr("repeat or skip: 2")));
    std::reverse(minutes.begin(), minutes.end());
  }
}

TEST(TimeTextTest, FindsTheYearOfTimesThatHaveNone) {
  TimeReader by_file({});
  EXPECT_THAT(Error(ReadWith(&by_file, "Dec 31 23:59:59")), HasSubstr("--year"));
  by_file.set_written(1420074000);  // 2015-01-01 01:00
  TimeReader by_option({.year = 2014});
  for (TimeReader* reader : {&by_file, &by_option}) {
    EXPECT_EQ(ReadWith(reader, "Dec 31 23:59:59").value(), Epoch{1420070399});
    EXPECT_EQ(ReadWith(reader, "Jan  1 00:00:00").value(), Epoch{1420070400});
    EXPECT_EQ(ReadWith(reader, "Dec 31 23:59:58").value(), Epoch{1420070398});
  }
}

}  // namespace
}  // namespace carillon
