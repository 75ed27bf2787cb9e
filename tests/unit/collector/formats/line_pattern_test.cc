#include "collector/formats/line_pattern.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace carillon {
namespace {

using ::testing::HasSubstr;

std::string EventOf(const LinePattern& pattern, std::string_view line) {
  LogEntry entry;
  if (pattern.Read(line, {}, &entry) == LineFit::kContinues) return "continues";
  std::string json;
  entry.AppendJson(&json);
  return json;
}

// "NAME EVENT" by the pattern that is chosen for a file of this line.
std::string Chosen(std::string_view line) {
  const std::optional<LinePattern> pattern = LinePattern::Choose({&line, 1}, {});
  return pattern ? fmt::format("{} {}", pattern->name(), EventOf(*pattern, line)) : "none";
}

TEST(LinePatternTest, SplitsTheLinesOfKnownLogs) {
  EXPECT_EQ(Chosen("Dec  4 09:05:01 web1 cron[13]: the job ran"),
            R"(syslog {"time":"Dec  4 09:05:01","host":"web1","program":"cron","pid":13,)"
            R"("message":"the job ran"})");
  EXPECT_EQ(Chosen("<34>1 2026-12-24T14:05:01Z web1 su - ID47 - failed"),
            R"(syslog-5424 {"time":"2026-12-24T14:05:01Z","priority":34,"host":"web1",)"
            R"("program":"su","message_id":"ID47","message":"failed"})");
  EXPECT_EQ(Chosen("[Thu Dec 24 14:05:01.5 2026] [core:error] [pid 7] [client 192.0.2.1:9] gone"),
            R"(apache-error {"time":"Thu Dec 24 14:05:01.5 2026","module":"core","level":"error",)"
            R"("pid":7,"client":"192.0.2.1:9","message":"gone"})");
  EXPECT_EQ(Chosen("I1224 14:05:01.000123     7 main.go:12] up"),
            R"(glog {"time":"1224 14:05:01.000123","level":"I","thread":7,"source":"main.go:12",)"
            R"("message":"up"})");
  EXPECT_EQ(Chosen("12-24 14:05:01.123  17  18 W Radio   : weak"),
            R"(logcat {"time":"12-24 14:05:01.123","pid":17,"thread":18,"level":"W","tag":"Radio",)"
            R"("message":"weak"})");
  EXPECT_EQ(Chosen(R"(level=info time=2026-12-24T14:05:01Z msg="say \"hi\"" n=3 id=007)"),
            R"(logfmt {"time":"2026-12-24T14:05:01Z","level":"info","msg":"say \"hi\"","n":3,)"
            R"("id":"007"})");
}

TEST(LinePatternTest, SplitsTheLogsOfLoadBalancersAndBuckets) {
  EXPECT_EQ(Chosen("h2 2026-12-24T14:05:01.5Z app/shop/1 192.0.2.1:28 - -1 -1 -1 503 - 34 366 "
                   R"("GET https://shop.example.org:443/ HTTP/2.0" "curl/8" more)"),
            R"(alb {"time":"2026-12-24T14:05:01.5Z","scheme":"h2","balancer":"app/shop/1",)"
            R"("client":"192.0.2.1","client_port":28,"request_seconds":-1,"target_seconds":-1,)"
            R"("response_seconds":-1,"status":503,"received_bytes":34,"bytes":366,"method":"GET",)"
            R"("url":"https://shop.example.org:443/","protocol":"HTTP/2.0","agent":"curl/8",)"
            R"("rest":"more"})");
  EXPECT_THAT(Chosen(std::string(64, 'a') + " shop [24/Dec/2026:14:05:01 +0000] 192.0.2.1 - 3E5 " +
                     R"(REST.GET.OBJECT a.png "GET /a.png HTTP/1.1" 200 - 113 113 7 - "-" "x")"),
              HasSubstr(R"("request_id":"3E5","operation":"REST.GET.OBJECT","key":"a.png",)"
                        R"("request":"GET /a.png HTTP/1.1","status":200,"bytes":113,)"));
}

TEST(LinePatternTest, FindsTheWholeTimeInOtherLines) {
  const std::array<std::array<std::string_view, 3>, 12> lines = {{
      {"plain", "2026-12-24  9:58:01", " 0 [Note] ready"},
      {"plain", "2026-12-24 14:05:01.1234", "|INFO|Cart|added"},
      {"plain", "2026-12-24T14:05:01.123Z", "\tINFO\tstarted"},
      {"plain", "2026-12-24 14:05:01,672", ":DEBUG:started"},
      {"plain", "2026-12-24 02:05:01 PM", " INFO started"},
      {"plain", "2026-12-24 14:05:01 IST", " [7] LOG: ready"},
      {"plain", "2026-12-24 14:05:01", " INFO db: open"},
      {"plain", "Dec 24 14:05:01", " 2000 rows were read"},
      {"prefixed", "2026-12-24 14:05:01", " started"},
      {"unix", "1798121101.250", " 31 192.0.2.1 TCP_MISS/200"},
      {"dated", "2026-12-24", " backup: done"},
      {"access", "24/Dec/2026:14:05:01 +0000", R"(] "GET / HTTP/1.1" 200 5)"},
  }};
  for (const auto& [name, time, rest] : lines) {
    const std::string_view before = name == "prefixed" ? "INFO "
                                    : name == "access" ? "h - - ["
                                                       : "";
    const std::string chosen = Chosen(fmt::format("{}{}{}", before, time, rest));
    EXPECT_TRUE(chosen.starts_with(name)) << chosen;
    EXPECT_THAT(chosen, HasSubstr(fmt::format(R"("time":"{}")", time)));
  }
  EXPECT_EQ(Chosen("2026-12-24 um 14:05 Uhr"), "none");
  EXPECT_EQ(Chosen("version 1.2.30 is out"), "none");
}

TEST(LinePatternTest, MakesFieldsOfTheGroupsOfAnExpression) {
  const LinePattern marked = LinePattern::Parse(R"((?<level>\w+) %{TIME} (?P<ms>\S+) ms)").value();
  EXPECT_EQ(EventOf(marked, "WARN 24 Dec 2026 14:05 1.5 ms \xff"),
            R"({"time":"24 Dec 2026 14:05","level":"WARN","ms":1.5,)"
            "\"message\":\"WARN 24 Dec 2026 14:05 1.5 ms \uFFFD\"}");
  EXPECT_EQ(EventOf(marked, "  at main"), "continues");
  const LinePattern split =
      LinePattern::Parse(R"((?P<time>\S+) (?P<date>\S+) (?P<pairs>.*))").value();
  EXPECT_EQ(EventOf(split, "14:05 2026-12-24 a=1"), R"({"time":"2026-12-24 14:05","a":1})");
  EXPECT_THAT(EventOf(split, "14:05 2026-12-24 a=1 stray"), HasSubstr("a=1 stray"));
}

TEST(LinePatternTest, TakesOnlyATagAsTheProgramOfSyslog) {
  const std::array<std::array<std::string_view, 2>, 8> lines = {{
      {"h from 10.0.0.1:22 closed", R"("h","message":"from 10.0.0.1:22 closed")"},
      {"h http://x/y", R"("h","message":"http://x/y")"},
      {"h Use the BFG!", R"("h","message":"Use the BFG!")"},
      {"h app:text", R"("h","program":"app","message":"text")"},
      {"h My App[7]: up", R"("h","program":"My App","pid":7,"message":"up")"},
      {"fe80::1 a/b[12]: c: d", R"("fe80::1","program":"a/b","pid":12,"message":"c: d")"},
      {"2001:db8:: app: hi", R"("2001:db8::","program":"app","message":"hi")"},
      {"123 456:", R"("123","program":"456")"},
  }};
  for (const auto& [rest, fields] : lines) {
    EXPECT_EQ(
        Chosen(fmt::format("<13>Dec 24 10:00:01 {}", rest)),
        fmt::format(R"(syslog {{"time":"Dec 24 10:00:01","priority":13,"host":{}}})", fields));
  }
  EXPECT_THAT(EventOf(LinePattern::Parse("syslog").value(), "<13>Dec 24 10:00:01 app: no host"),
              HasSubstr(R"("time":"Dec 24 10:00:01")"));
  EXPECT_THAT(Chosen("Dec 24 14:00:03 web1 last message repeated 3 times"),
              HasSubstr(R"("host":"web1","message":"last message repeated 3 times")"));
  EXPECT_EQ(Chosen("<191>1 2026-12-25T22:14:16Z - - - - -"),
            R"(syslog-5424 {"time":"2026-12-25T22:14:16Z","priority":191})");
}

TEST(LinePatternTest, KeepsTheFieldsOfABucketsLogInPlaceWithoutARequest) {
  EXPECT_THAT(Chosen(std::string(64, 'a') + " b [24/Dec/2026:14:05:01 +0000] 192.0.2.1 - 35 " +
                     "REST.COPY.OBJECT_GET 1.10 - 200 - - 113 - - - - - s9= SigV4 A B c TLS - -"),
              HasSubstr(R"("request_id":"35","operation":"REST.COPY.OBJECT_GET","key":"1.10",)"
                        R"("status":200,"object_bytes":113,"rest")"));
}

TEST(LinePatternTest, ReadsThePairsBehindABareKey) {
  EXPECT_THAT(Chosen("level=error retry time=2026-12-24T14:05:01Z again status=500"),
              HasSubstr(R"("level":"error","status":500,"message":"level=error retry time=)"));
}

TEST(LinePatternTest, RefusesWhatIsNoPattern) {
  EXPECT_THAT(std::string(Message(LinePattern::Parse("sylog").status())), HasSubstr("syslog"));
  for (const char* text : {"", "(?P<time>", "(%{TIME})"}) {
    EXPECT_FALSE(LinePattern::Parse(text).ok()) << text;
  }
}

}  // namespace
}  // namespace carillon
