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
      {R"({"level":"ERROR+2"})", "error"},
      {R"({"level":"Informational"})", "info"},
      {R"({"level":"WARNUNG"})", "warning"},
      {R"({"level":"infant"})", ""},
      {R"({"level":"ERRAND"})", ""},
      {R"({"level":"informal"})", ""},
      {R"({"device":"d1","level":60})", ""},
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
      {R"({"level":"info","msg":"Completed 503 Service Unavailable in 3ms"})", true},
      {R"({"level":"debug","msg":"Completed 500 INTERNAL_SERVER_ERROR"})", true},
      {R"({"level":"info","msg":"Completed 512 Orders in 3s"})", false},
      {R"({"level":"info","msg":"Completed 501 Notifications in 3s"})", false},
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
      {"INFO paid\nTraceback (most recent call last):\n  File \"a.py\"\nKeyError: 1", "error"},
      {"DEBUG paid\npanic: no card", "error"},
      {"INFO the last result:\nKeyError: 1", "info"},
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

TEST(EventMeaningTest, TheProgramsLevelBeatsTheTransports) {
  for (const std::string_view transport :
       {R"("facility":"daemon","severity":"err","message")", R"("PRIORITY":"3","MESSAGE")",
        R"("level":3,"short_message")", R"("priority":27,"program":"shop","message")"}) {
    const auto level_of = [&](std::string_view line) {
      return LevelOfJson(fmt::format("{{{}:{}}}", transport, JsonString(line)));
    };
    EXPECT_EQ(level_of("INFO:root:order placed"), "info") << transport;
    EXPECT_EQ(level_of(R"({"level":"warn","msg":"low"})"), "warning") << transport;
    EXPECT_EQ(level_of("could not read the reply to INFO from the cache"), "error") << transport;
  }
}

TEST(EventMeaningTest, ANumberOrALetterIsALevelOnlyInALogLine) {
  for (const std::string_view json :
       {R"({"type":"level_up","level":50})", R"({"level":"E","slot":12})",
        R"({"event":"level_up","level":50})"}) {
    EXPECT_EQ(LevelOfJson(json), "") << json;
  }
  for (const std::string_view json :
       {R"({"level":50,"pid":7,"order":1})", R"({"level":"E","msg":"","order":1})",
        R"({"level":"error","order":1})"}) {
    EXPECT_EQ(LevelOfJson(json), "error") << json;
  }
}

TEST(EventMeaningTest, AQuotationSaysNothingAboutItsLine) {
  for (const std::string_view line :
       {"LOG:  statement: select 1 from jobs where status=500",
        "LOG:  statement: UPDATE jobs SET a=1, duration_ms=9, status=500",
        R"(INFO searched for "x status=500 took=9ms today")"}) {
    EXPECT_EQ(LevelOfJson(JsonOfMessage(line)), "info") << line;
    EXPECT_EQ(MeaningOfJson(JsonOfMessage(line)).duration_ms, std::nullopt) << line;
  }
  for (const std::string_view line :
       {"INFO update done status=500", R"(INFO "GET /?a=" "b=1" status=500)",
        R"(sql="select 1 where a=1" status=500)"}) {
    EXPECT_EQ(MeaningOfJson(JsonOfMessage(line)).http_status, 500) << line;
  }
}

TEST(EventMeaningTest, ABlankPartlyReadOrAbsurdValueIsNull) {
  EXPECT_EQ(MeaningOfJson(R"({"elapsed":"2m 30s"})").duration_ms, 150'000);
  EXPECT_EQ(MeaningOfJson(JsonOfMessage("done elapsed=2m 30s")).duration_ms, 150'000);
  EXPECT_EQ(MeaningOfJson(JsonOfMessage("done took=2s 30 rows")).duration_ms, 2000);
  for (const std::string_view json :
       {R"({"request_time":1798871818})", R"({"elapsed":"2m 30"})", R"({"took":"2m, 30 sec"})",
        R"({"msg":"done duration_ms=1,200"})", R"({"duration_ms":""})"}) {
    EXPECT_EQ(MeaningOfJson(json).duration_ms, std::nullopt) << json;
  }
  EXPECT_EQ(MeaningOfJson(R"({"message":"","msg":"paid"})").message, "paid");
  EXPECT_EQ(MeaningOfJson(R"({"message":"\n"})").message, std::nullopt);
  EXPECT_EQ(MeaningOfJson(R"({"trace_id":" "})").trace_id, std::nullopt);
}

TEST(EventMeaningTest, KnowsTheFormatsThatCarillonParses) {
  const EventMeaning iis = MeaningOfJson(R"({"sc-status":500,"sc-substatus":0,"time-taken":1200})");
  EXPECT_EQ(iis.level, EventLevel::kError);
  EXPECT_EQ(iis.duration_ms, 1200);
  const EventMeaning sentry =
      MeaningOfJson(R"({"exception":{"values":[{"type":"TypeError","value":"no total"}]},)"
                    R"("contexts":{"trace":{"trace_id":"ab"}}})");
  EXPECT_EQ(sentry.message, "TypeError: no total");
  EXPECT_EQ(sentry.trace_id, "ab");
  EXPECT_EQ(MeaningOfJson(R"({"span_id":"a","start_timestamp":1798871818.1,)"
                          R"("end_timestamp":1798871818.35})")
                .duration_ms,
            250);
  EXPECT_EQ(LevelOfJson(R"({"properties":{"$exception_list":[{"type":"Error"}]}})"), "error");
  EXPECT_EQ(LevelOfJson(R"({"line":"WARN low","source":"stdout","tag":"4f"})"), "warning");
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
