#include "query/functions/work_budget.h"

#include <gmock/gmock.h>

#include "base/random.h"
#include "query/events/event_filter.h"
#include "query/values/substring.h"
#include "tests/unit/query/answer.h"

namespace carillon::sql {
namespace {

// "[0,1,2]", with `quote` around each number.
std::string CountingArray(int size, std::string_view quote = "") {
  std::string json = "[";
  for (int i = 0; i < size; ++i) json += fmt::format("{0}{1}{2}{1}", i == 0 ? "" : ",", quote, i);
  return json + "]";
}

// Each element of `words` costs the length of `long`, which adds up to more than kMaxWork.
std::string CostlyEvent() {
  return fmt::format(R"({{"long":"{}","words":{}}})", std::string(1 << 20, 'x'),
                     CountingArray(5000, "\""));
}
constexpr char kCostlyCondition[] =
    "EXISTS (SELECT FROM jsonb_array_elements_text(words) w WHERE starts_with(long, w))";

TEST(WorkBudgetTest, APollInterruptsEveryKindOfLongExpression) {
  const std::string event =
      fmt::format(R"({{"ids":{0},"words":{1},"letters":"{2}","others":"{3}a","pairs":[{0},{0}]}})",
                  CountingArray(30'000), CountingArray(30'000, "\""), std::string(300'000, 'a'),
                  std::string(300'000, 'b'));
  const char* const nested =
      "EXISTS (SELECT FROM jsonb_array_elements(ids) a WHERE EXISTS "
      "(SELECT FROM jsonb_array_elements(ids) b WHERE a::int + b::int = -1))";
  for (const char* condition : {
           nested,
           "regexp_replace(letters, 'a*b|a', '', 'g') = 'x'",
           "EXISTS (SELECT FROM regexp_matches(letters, 'a*b|a', 'g') m WHERE m[1] = 'x')",
           "btrim(letters, others) = 'x'",
           "ids @> ids",
           "pairs <@ pairs",
           "ids && words",
           "words ?& words",
       }) {
    int polls = 0;
    const std::function<Status()> poll = [&] {
      return ++polls < 50 ? OkStatus() : Cancelled("enough");
    };
    std::string answer;
    const Status status = WithPoll(poll, [&] {
      answer = Answer(fmt::format("SELECT count(*) FROM events WHERE {}", condition), event);
      return OkStatus();
    });
    EXPECT_EQ(status, Cancelled("enough")) << condition << ": " << answer;
    EXPECT_EQ(polls, 50) << condition;
  }
  EXPECT_EQ(Answer("SELECT cardinality(ids) FROM events", event), "30000");
}

TEST(WorkBudgetTest, ARowBeyondTheBudgetIsNullWithAWarningAndTheNextHasItsOwn) {
  const std::string events = CostlyEvent() + "\n" + R"({"long":"7x","words":["6","7"]})";
  EXPECT_EQ(AnswerWithWarnings(fmt::format("SELECT {} FROM events", kCostlyCondition),
                               {{.events = events}}),
            "-\ntrue\nwarning: an expression needs too much work for one row, and returned null "
            "(1 value)");
}

TEST(WorkBudgetTest, LinearWorkOnLargeValuesFits) {
  std::string text;
  for (int i = 0; i < 50'000; ++i) text += "word ";
  const std::string event = fmt::format(R"({{"text":"{}","ids":{}}})", text, CountingArray(2000));
  EXPECT_EQ(AnswerWithWarnings(
                R"(SELECT length(regexp_replace(text, ' +', '', 'g')), ids @> ids FROM events)",
                {{.events = event}}),
            "200000|true");
}

TEST(WorkBudgetTest, AFilterRefusesAnEventThatItCannotDecide) {
  const auto filter = EventFilter::Make(kCostlyCondition, WallTime());
  ASSERT_TRUE(filter.ok()) << ToString(filter.status());
  const Status status = (*filter)->Choose(*ParseChunkKey(TestChunk().key), CostlyEvent()).status();
  EXPECT_EQ(status.code(), StatusCode::kInvalidArgument);
  EXPECT_THAT(std::string(Message(status)), testing::HasSubstr("too much work"));
}

TEST(WorkBudgetTest, ASearchAmongNearMatchesFindsTheFirstMatch) {
  Random random(1);
  for (int round = 0; round < 300; ++round) {
    const auto letters = [&](std::size_t size) {
      std::string text;
      while (text.size() < size) text += random.Below(150) == 0 ? 'b' : 'a';
      return text;
    };
    const std::string part = letters(100) + "b" + letters(100);
    const std::string text = letters(2000) + (round % 2 == 0 ? part : "") + letters(100);
    EXPECT_EQ(FindSubstring(text, part, false), text.find(part));
    std::string upper = text;
    for (char& c : upper) c = c == 'a' ? 'A' : 'B';
    EXPECT_EQ(FindSubstring(upper, part, true), text.find(part));
  }
}

}  // namespace
}  // namespace carillon::sql
