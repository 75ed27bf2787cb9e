#include "collector/tail/tail_event_trace.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/text/split.h"

namespace carillon {
namespace {

using ::testing::ElementsAre;

// One line for each of `text`, at the positions 1, 2, and so on.
std::vector<StreamLine> StreamLinesOf(std::string_view text) {
  std::vector<StreamLine> lines;
  while (!text.empty()) {
    const std::uint64_t end = lines.size() + 1;
    lines.push_back({.text = TakeLine(&text), .first_end = end, .end = end});
  }
  return lines;
}

std::vector<std::string> JoinedTexts(const std::vector<StreamLine>& lines,
                                     const JoinOptions& options = {}) {
  const JoinedLines joined = JoinTraces(lines, options);
  std::vector<std::string> texts;
  for (const StreamLine& event : joined.events) texts.emplace_back(event.text);
  return texts;
}

constexpr std::string_view kStackTraces[] = {
    R"(ERROR:root:no payment
Traceback (most recent call last):
  File "/app/pay.py", line 4, in <module>
    {"a": 1}["b"]
    ~~~~~~~~^^^^^
KeyError: 'b'
During handling of the above exception, another exception occurred:
Traceback (most recent call last):
  File "/app/pay.py", line 6, in <module>
    raise Declined
pay.Declined)",
    R"(Exception in thread Thread-1 (run):
Traceback (most recent call last):
  File "<string>", line 1, in run
ZeroDivisionError: division by zero)",
    R"(  + Exception Group Traceback (most recent call last):
  |   File "<string>", line 1, in <module>
  | ExceptionGroup: two (1 sub-exception)
  +-+---------------- 1 ----------------
    | ValueError: 1
    +------------------------------------)",
    // NOLINTNEXTLINE(readability-redundant-parentheses): they show that no comma is missing
    ("15:00:00.123 [main] ERROR shop.Pay -- no payment\n"
     "java.lang.IllegalStateException: closed\n"
     "\tat shop.Pay.run(Pay.java:12) ~[shop.jar:1.0]\n"
     "\tSuppressed: java.io.IOException\n"
     "\t\tat shop.Pay.close(Pay.java:20)\n"
     "Caused by: shop.Declined: no\n"
     "\t... 2 common frames omitted"),
    "Exception in thread \"main\" shop.Declined\n\tat shop.Pay.main(Pay.java:3)",
    R"(/app/pay.js:1
throw e
^
Error: boom
    at f (/app/pay.js:1:23)
    at node:internal/main/run_main_module:28:49 {
  code: 'E'
}
Node.js v18.19.0)",
    "no payment Error: boom\n    at f (/app/pay.js:1:23)",
    "Error: Cannot find module 'x'\nRequire stack:\n- /app/pay.js\n    at f (/app/pay.js:1:23)",
    // NOLINTNEXTLINE(readability-redundant-parentheses): likewise
    ("a.BadException: one\n at [Source: x]\n\tat a.B.c(B.java:1)\n"
     "Caused by: a.Bad: two\n  Detail: three\nfour\n\tat a.B.d(B.java:2)"),
    "panic: one\ntwo\ngoroutine 1 [running]:\nmain.main()\n\t/app/main.go:4 +0x1d\nexit status 2",
    "a.rb:2:in 'f': no (Declined)\n\tfrom a.rb:4:in '<main>'\na.rb:1:in 'g': no (IOError)",
    "thread 'main' panicked at a.rs:1:2:\nno card\nnote: run with `RUST_BACKTRACE=1`",
    "PHP Fatal error:  Uncaught A in /a.php:2\nStack trace:\n#0 {main}\n  thrown in /a.php",
};

TEST(JoinTracesTest, JoinsATraceAndNoLineAroundIt) {
  for (const std::string_view trace : kStackTraces) {
    const std::string text = "INFO up\n" + std::string(trace) + "\n INFO down";
    EXPECT_THAT(JoinedTexts(StreamLinesOf(text)), ElementsAre("INFO up", trace, " INFO down"));
  }
}

TEST(JoinTracesTest, EachBeginningOfATraceWaits) {
  for (const std::string_view trace : kStackTraces) {
    std::vector<StreamLine> lines = StreamLinesOf(trace);
    for (lines.pop_back(); !lines.empty(); lines.pop_back()) {
      const JoinedLines joined = JoinTraces(lines, {});
      EXPECT_TRUE(joined.events.empty()) << lines.back().text;
      EXPECT_GE(joined.wait, kErrorLineWait) << lines.back().text;
      EXPECT_EQ(JoinTraces(lines, {.flush = true}).events.back().end, lines.back().end);
    }
  }
}

TEST(JoinTracesTest, RepeatedTracesStayApart) {
  for (const std::string_view trace : {kStackTraces[0], kStackTraces[3], kStackTraces[5]}) {
    const std::string text = std::string(trace) + "\n" + std::string(trace);
    EXPECT_THAT(JoinedTexts(StreamLinesOf(text), {.flush = true}), ElementsAre(trace, trace));
  }
}

TEST(JoinTracesTest, OtherLinesNeitherJoinNorWait) {
  const std::vector<StreamLine> lines = StreamLinesOf(
      "WARNING: a\nError: b\nError: c\nplain\n  indented\n}\n/a.js:1\n/b.js:2\n/c.js:3\nx\ny\n"
      "  {\"level\":\"error\"}");
  EXPECT_EQ(JoinedTexts(lines).size(), lines.size() - 1);  // x may be source code
}

TEST(JoinTracesTest, AnExceptionWithoutFramesTakesNoOtherLines) {
  EXPECT_THAT(JoinedTexts(StreamLinesOf("Error: a\nb\n15:00 c\n  at d"), {.flush = true}),
              ElementsAre("Error: a", "b", "15:00 c\n  at d"));
  std::string text = "Error: a\n";
  for (int i = 0; i < 20; ++i) text += "b\n";
  EXPECT_EQ(JoinedTexts(StreamLinesOf(text)).size(), 21U);
}

TEST(JoinTracesTest, ARuleNamesTheFirstLinesOrJoinsNothing) {
  const std::vector<StreamLine> lines = StreamLinesOf("rest\n1 Error\n  at a\n{\"b\":1}\n2 up");
  const JoinRule rule = JoinRule::OfFirstLine(R"(^\d )").value();
  EXPECT_THAT(JoinedTexts(lines, {.rule = rule}),
              ElementsAre("rest", "1 Error\n  at a\n{\"b\":1}"));
  EXPECT_EQ(JoinedTexts(lines, {.flush = true, .rule = rule}).back(), "2 up");
  EXPECT_EQ(JoinedTexts(lines, {.rule = {.is_on = false}}).size(), lines.size());
  EXPECT_FALSE(JoinRule::OfFirstLine("(").ok());
}

TEST(JoinTracesTest, StopsJoiningAtTheLimit) {
  EXPECT_THAT(
      JoinedTexts(StreamLinesOf("Error\n  at a\n  at b\n  at c"), {.max_bytes = 15, .flush = true}),
      ElementsAre("Error\n  at a", "  at b\n  at c"));
}

TEST(JoinTracesTest, TheLinesOfAnotherStreamWaitWithATraceUntilTheirTimesEndIt) {
  std::vector<StreamLine> lines = StreamLinesOf("one\nError\ntwo\n  at a\nthree");
  for (StreamLine& line : lines) line.time_us = 0;
  lines[1].stream = lines[3].stream = "stderr";
  EXPECT_THAT(JoinedTexts(lines), ElementsAre("one"));
  lines.back().time_us = 6'000'000;
  EXPECT_THAT(JoinedTexts(lines), ElementsAre("one", "Error\n  at a", "two", "three"));
}

TEST(JoinTracesTest, AFinishedTraceWaitsIfItOverlapsAnUnfinishedOne) {
  std::vector<StreamLine> lines = StreamLinesOf("one\nError\nTypeError\n  at a\ntwo");
  lines[2].stream = "stderr";
  EXPECT_THAT(JoinedTexts(lines), ElementsAre("one"));
}

}  // namespace
}  // namespace carillon
