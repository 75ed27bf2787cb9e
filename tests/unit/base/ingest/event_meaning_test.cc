#include "base/ingest/event_meaning.h"

#include <utility>

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include "base/ingest/json_text.h"

namespace carillon {
namespace {

EventMeaning MeaningOfJson(std::string_view json) {
  JsonDocument document;
  EXPECT_TRUE(document.Parse(json).ok()) << json;
  return MeaningReader().Read(document.root());
}

std::string_view LevelOfJson(std::string_view json) {
  const std::optional<EventLevel> level = MeaningOfJson(json).level;
  return level.has_value() ? NameOfLevel(*level) : "";
}

std::string JsonOfMessage(std::string_view text) {
  return R"({"message":)" + JsonString(text) + "}";
}

TEST(EventMeaningTest, KnowsTheSpellingsOfCommonLoggers) {
  constexpr std::pair<std::string_view, std::string_view> kEvents[] = {
      {R"({"level":"Error"})", "error"},
      {R"({"level":50})", "error"},
      {R"({"level":30,"msg":"ERROR in the text"})", "info"},
      {R"({"level":"E"})", "error"},
      {R"({"level":400,"level_name":"ERROR"})", "error"},
      {R"({"level":3,"short_message":"x"})", "error"},
      {R"({"severity":"own","severity_number":17})", "error"},
      {R"({"severity":"notice"})", "info"},
      {R"({"log":{"level":"warn"}})", "warning"},
      {R"({"log.level":"trace"})", "debug"},
      {R"({"labels":{"level":"warning"}})", "warning"},
      {R"({"PRIORITY":"3"})", "error"},
      {R"({"priority":30,"program":"cron"})", "info"},
      {R"({"message":"{\"msg\":\"x\",\"level\":60}"})", "error"},
      {R"({"message":"t=1 level=warn msg=x"})", "warning"},
      {R"({"message":"2026/12/30 12:00:00 [error] 7#7: x"})", "error"},
      {R"({"message":"2026-12-30 12:00:00,123 INFO app: ERROR is a word"})", "info"},
      {R"({"body":"E1230 12:00:00.000001 7 a.cc:1] x"})", "error"},
      {R"({"level":3})", ""},
      {R"({"priority":1})", ""},
      {R"({"message":"no error, and no ERRORS"})", ""},
  };
  for (const auto& [json, name] : kEvents) {
    EXPECT_EQ(LevelOfJson(json), name) << json;
  }
}

TEST(EventMeaningTest, CountsAStatusOf5xxAsAnError) {
  constexpr std::pair<std::string_view, bool> kEvents[] = {
      {R"({"status":502,"level":"info"})", true},
      {R"({"status":"ok","http":{"status":"500"}})", true},
      {R"({"attributes":{"http.response.status_code":503}})", true},
      {R"({"message":"::1 - - \"GET / HTTP/1.1\" 502 157"})", true},
      {R"({"message":"::1 - - \"GET / HTTP/1.1\" 200 502"})", false},
      {R"({"status":404})", false},
      {R"({"status":5})", false},
  };
  for (const auto& [json, is_error] : kEvents) {
    EXPECT_EQ(LevelOfJson(json) == "error", is_error) << json;
  }
}

TEST(EventMeaningTest, TheLinesOwnLevelBeatsAWordInsideIt) {
  constexpr std::pair<std::string_view, std::string_view> kLines[] = {
      {"INFO user typed [error] and ERROR", "info"},
      {R"(msg="ERROR in a value" level=info)", "info"},
      {R"({"msg":"ERROR in a line that is cut","level":30,"rest":")", "info"},
      {"the user has typed the word ERROR twice level=info", "info"},
      {"[error-handler] DEBUG started", "debug"},
      {"WARN retrying\njava.io.IOException: closed\n\tat a.B.c(B.java:1)", "warning"},
      {"ValueError: INFO is missing", "error"},
      {"Dec 24, 2026 2:05:01 PM Pay main\nWARNING: low", "warning"},
      {"<4>ERROR is near", "warning"},
  };
  for (const auto& [line, name] : kLines) EXPECT_EQ(LevelOfJson(JsonOfMessage(line)), name) << line;
}

TEST(EventMeaningTest, AnEverydayWordIsNoLevel) {
  for (const std::string_view line :
       {"GET /api/ERROR 200", "opened ERROR.log", "set to Level.ERROR", "last error: none",
        "lastError: none", "no error: all is well", "I/O is slow", "battery level=50",
        "result=ERROR", "GET /logs?level=error", "GET /?status=500",
        "run --level=error --status=500", "Completed 500 jobs", "GET /cart 512 ms",
        "returns Vec<Error>", "14:05:01 critical section entered", "the job may fail: it is new",
        "0 errors", ""}) {
    EXPECT_EQ(LevelOfJson(JsonOfMessage(line)), "") << line;
  }
  EXPECT_EQ(LevelOfJson(R"({"properties":{"level":50,"status":503}})"), "");
}

TEST(EventMeaningTest, ADurationNeedsAKnownUnit) {
  EXPECT_EQ(MeaningOfJson(R"({"elapsedSeconds":0.012})").duration_ms, 12);
  EXPECT_EQ(MeaningOfJson(R"({"duration":"1m30s"})").duration_ms, 90'000);
  for (const std::string_view json :
       {R"({"duration":12})", R"({"response_time":12})", R"({"event_duration":12})",
        R"({"duration":"12 months"})", R"({"duration_ms":1e308})", R"({"duration_ms":"nan"})"}) {
    EXPECT_EQ(MeaningOfJson(json).duration_ms, std::nullopt) << json;
  }
}

RC_GTEST_PROP(EventMeaningTest, ColorsChangeNothing, ()) {
  const auto piece = rc::gen::element<std::string>(
      "ERROR", "info", "E", "[", "]", ":", " ", "\t", "\n", "=", "\"", "\\", "level", "14:05", "<",
      "7", ">", "/", ".", "  at a", "GET /", "HTTP/1", "500", "ms", ":in '", "#0", "Completed ");
  std::string plain = "x";
  std::string colored = "x";
  for (const std::string& one : *rc::gen::container<std::vector<std::string>>(piece)) {
    plain += one;
    colored += "\x1b[1;31m" + one;
  }
  RC_ASSERT(LevelOfJson(JsonOfMessage(plain)) == LevelOfJson(JsonOfMessage(colored)));
  RC_ASSERT(LevelOfJson(JsonOfMessage(plain.substr(1))) ==
            LevelOfJson(JsonOfMessage(colored.substr(1))));
}

}  // namespace
}  // namespace carillon
