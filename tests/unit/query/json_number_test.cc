#include "query/values/json_number.h"

#include <gtest/gtest.h>

#include "tests/unit/query/answer.h"

namespace carillon::sql {
namespace {

TEST(JsonNumberTest, ANumberBeyondADoubleChangesOnlyItsField) {
  const auto ask = [](const std::string& number, std::string_view columns) {
    const std::string event =
        R"({"p":)" + number + R"(,"l":[)" + number + R"(,7],"ms":2,"timestamp":1700000000.5})";
    return AnswerWithWarnings("SELECT " + std::string(columns) + " FROM events",
                              {{.events = event}});
  };
  const std::string zeros(400, '0');
  for (const std::string& tiny : std::vector<std::string>{
           "1e-400", "-2E-324", "0." + zeros + "1e+9", "1e-99999999999999999999"}) {
    EXPECT_EQ(ask(tiny, "p, l[0], l[1], ms, time"), "0|0|7|2|2023-11-14T22:13:20.5Z") << tiny;
  }
  for (const std::string& huge : std::vector<std::string>{
           "1e400", "-1.8E+308", "1" + zeros, "1" + zeros + "e-9", "1e99999999999999999999"}) {
    EXPECT_EQ(ask(huge, "p, ms, time"),
              "-|2|2023-11-14T22:13:20.5Z\nwarning: p is a number beyond the range of a double, "
              "and is read as null (1 value)")
        << huge;
    EXPECT_EQ(ask(huge, "jsonb_array_length(l)").substr(0, 1), "2");
  }
  for (const char* malformed : {"1e", "-", "1e400x", "1e+-400", "inf", "NaN"}) {
    EXPECT_EQ(ask(malformed, "p, ms"),
              "-|-\nwarning: a line is not a JSON object, so its fields are null (1 value)")
        << malformed;
  }
}

TEST(JsonNumberTest, TheRemainderOfALongIntegerIsExact) {
  EXPECT_EQ(AnswerWithWarnings(
                "SELECT h % 10, mod(h::numeric, -7), n % 1000 FROM events",
                {{.events = R"({"h":18446744073709551615,"n":-123456789012345678901234567891})"}}),
            "5|1|-891");
}

TEST(JsonNumberTest, AnIntegerIsExactOrRefused) {
  EXPECT_EQ(ExactIntegerOf("9007199254740993.0"), 9007199254740993);
  EXPECT_EQ(ExactIntegerOf("9.223372036854775807e18"), INT64_MAX);
  EXPECT_EQ(ExactIntegerOf("-92233720368547758080E-1"), INT64_MIN);
  EXPECT_EQ(ExactIntegerOf("0.012e+4"), 120);
  EXPECT_EQ(ExactIntegerOf("-0.0e999"), 0);
  for (const char* text : {"12345678901234567.5", "1.0000000000000000001", "1e-400", "1e400",
                           "9223372036854775808.0", "", "true", "1."}) {
    EXPECT_EQ(ExactIntegerOf(text), std::nullopt) << text;
  }
}

TEST(JsonNumberTest, FindsTheSpellingThatTheReaderReads) {
  const auto find = [](const std::vector<std::string>& path) {
    return SpellingOfNumber(R"({"x":{"a":0}, "\u0061" : 1.50 ,"a":2,"l":[[0],{"b":1E2}]})", path);
  };
  EXPECT_EQ(find({"a"}), "1.50");
  EXPECT_EQ(find({"l", "1", "b"}), "1E2");
  EXPECT_EQ(find({"l", "2"}), "");
  EXPECT_EQ(find({"a", "b"}), "");
}

}  // namespace
}  // namespace carillon::sql
