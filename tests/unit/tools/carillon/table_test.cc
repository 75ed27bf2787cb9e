#include "tools/load/table.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/tools/carillon/support.h"

namespace carillon {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::SizeIs;

std::vector<Kept> ReadAsTable(const std::string& text) {
  const auto reader =
      ReadTable(std::make_unique<StreamBuffer>(FromText(text, 7)), GuessTable(text));
  return ReadRecords(reader.get());
}

TEST(TableTest, ARowIsAnObjectWithTheNamesOfItsColumns) {
  EXPECT_THAT(
      Texts(ReadAsTable("time,user,amount\n2026-12-18 15:00,Zo\u00EB,12.5\n\n10:00,\"A, B\",3\n")),
      ElementsAre(R"({"time":"2026-12-18 15:00","user":"Zoë","amount":12.5})",
                  R"({"time":"10:00","user":"A, B","amount":3})"));
}

TEST(TableTest, ValuesAreSeparatedByWhatTheNamesAre) {
  for (const char separator : {',', ';', '\t', '|'}) {
    std::string text = "a_b,c\r\n1,x y\r\n,\r\n2,\r\n";
    std::replace(text.begin(), text.end(), ',', separator);
    EXPECT_THAT(Texts(ReadAsTable(text)), ElementsAre(R"({"a_b":1,"c":"x y"})", R"({"a_b":2})"));
  }
}

TEST(TableTest, QuotesKeepWhatIsInThem) {
  const auto rows = ReadAsTable("id,text\n1,\"two\nlines, and a \"\"quote\"\"\"\n2,5\" wide\n");
  EXPECT_THAT(Texts(rows), ElementsAre(R"({"id":1,"text":"two\nlines, and a \"quote\""})",
                                       R"({"id":2,"text":"5\" wide"})"));
  EXPECT_EQ(rows[1].line, 4u);
}

TEST(TableTest, OnlyANumberThatLosesNothingBecomesOne) {
  EXPECT_THAT(Texts(ReadAsTable("a;b;c;d;e\n-0.50;007;12,5;1e5;1.\n")),
              ElementsAre(R"({"a":-0.50,"b":"007","c":12.5,"d":1e5,"e":"1."})"));
}

TEST(TableTest, LinesThatDoNotFitAreNamed) {
  const auto rows = ReadAsTable("Orders of 2026\n0,Al\nid,user\n2,Bo\n1,Ann,more\n3,\n");
  ASSERT_THAT(rows, SizeIs(4));
  EXPECT_THAT(rows[0].problem, HasSubstr("before the header row"));
  EXPECT_EQ(rows[1].text, R"({"id":2,"user":"Bo"})");
  EXPECT_THAT(rows[2].problem, HasSubstr("more values than the 2 columns"));
  EXPECT_EQ(rows[2].source, "1,Ann,more");
  EXPECT_EQ(rows[2].line, 5u);
  EXPECT_EQ(rows[3].text, R"({"id":3})");
}

TEST(TableTest, AQuoteThatNothingClosesTakesOnlyItsOwnLineAlong) {
  const auto rows = ReadAsTable("id,user\n1,\"Ann\n2,Bo\n");
  ASSERT_THAT(rows, SizeIs(2));
  EXPECT_THAT(rows[0].problem, HasSubstr("not closed"));
  EXPECT_EQ(rows[1].text, R"({"id":2,"user":"Bo"})");
}

TEST(TableTest, LogsWithCommasAreNone) {
  for (const char* text : {"2026-12-18 15:00:01,123 INFO a\n2026-12-18 15:00:02,124 INFO b\n",
                           "Dec 18 web1 app[7]: a, b\nDec 18 web1 app[7]: c, d\n", "one\ntwo\n",
                           "{\"a\":1,\"b\":2}\n{\"a\":1,\"b\":2}\n", "a,b\n{\"a\":1,\"b\":2}\n"}) {
    EXPECT_FALSE(FindTable(text, true).has_value()) << text;
  }
  EXPECT_FALSE(FindTable("a,b\n1,", false).has_value());
  EXPECT_TRUE(FindTable("a,b\n1,", true).has_value());
}

}  // namespace
}  // namespace carillon
