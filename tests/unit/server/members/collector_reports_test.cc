#include "server/members/collector_reports.h"

#include <gmock/gmock.h>

namespace carillon {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using testing::HasSubstr;

constexpr std::size_t kAll = 1'000'000;

class CollectorReportsTest : public testing::Test {
 protected:
  const Instant now_{seconds(1000)};
  CollectorReports first_;
  CollectorReports second_;
};

TEST_F(CollectorReportsTest, TellsTheNewestReportOfEachCollector) {
  EXPECT_TRUE(first_.Hear(R"({"name":"web1:7490","n":1})", now_ - seconds(9)).ok());
  EXPECT_TRUE(first_.Hear(R"({"name":"web1:7490","n":2})", now_ - seconds(5)).ok());
  EXPECT_TRUE(first_.Hear("{\n \"name\": \"web2:7490\"\n}\n", now_).ok());
  EXPECT_TRUE(second_.Hear(R"({"name":"web1:7490","n":3})", now_ - milliseconds(1500)).ok());
  const std::string of_first = first_.Encode(now_, kAll);
  const std::string of_second = second_.Encode(now_, kAll);
  const std::string want =
      "[{\"heard_seconds_ago\":1.50,\"name\":\"web1:7490\",\"n\":3},\n"
      "{\"heard_seconds_ago\":0.00,\"name\":\"web2:7490\"}]";
  EXPECT_EQ(CollectorsJson({of_first, of_second, Unavailable("away")}), want);
  EXPECT_EQ(CollectorsJson({of_second, of_first}), want);
}

TEST_F(CollectorReportsTest, TheProblemsOfACollectorCountWhileItReports) {
  constexpr char kReport[] =
      R"({"name":"a","problems":[7,{"kind":"x","severity":"critical","text":"t","next":"n"}]})";
  EXPECT_TRUE(first_.Hear(kReport, now_).ok());
  const ClusterProblem want{.kind = "collector",
                            .severity = Severity::kCritical,
                            .text = "on the collector a, t",
                            .next = "n"};
  EXPECT_EQ(first_.Problems(now_), ClusterProblems{want});
  EXPECT_TRUE(first_.Problems(now_ + seconds(31)).empty());
  EXPECT_TRUE(first_.Hear(R"({"name":"a","problems":[]})", now_).ok());
  EXPECT_TRUE(first_.Problems(now_).empty());
}

TEST_F(CollectorReportsTest, ForgetsWhoIsSilent) {
  EXPECT_TRUE(first_.Hear(R"({"name":"a"})", now_).ok());
  EXPECT_THAT(first_.Encode(now_ + CollectorReports::kKept, kAll), HasSubstr("\"a\""));
  EXPECT_EQ(first_.Encode(now_ + CollectorReports::kKept + seconds(1), kAll), "");
}

TEST_F(CollectorReportsTest, RefusesWhatIsNoReport) {
  for (const char* report : {"", "x", "[]", "{}", R"({"name":""})", R"({"name":7})"}) {
    EXPECT_EQ(first_.Hear(report, now_).code(), StatusCode::kInvalidArgument) << report;
  }
  const std::string large(CollectorReports::kMaxReportBytes, ' ');
  EXPECT_EQ(first_.Hear(R"({"name":"a"})" + large, now_).code(), StatusCode::kInvalidArgument);
  for (std::size_t i = 0; i < CollectorReports::kMaxCollectors; ++i) {
    EXPECT_TRUE(first_.Hear(fmt::format(R"({{"name":"{}"}})", i), now_).ok());
  }
  EXPECT_EQ(first_.Hear(R"({"name":"a"})", now_).code(), StatusCode::kResourceExhausted);
  EXPECT_TRUE(first_.Hear(R"({"name":"7"})", now_).ok());
}

TEST_F(CollectorReportsTest, TellsTheNewestWhenThereIsNoRoomForAll) {
  EXPECT_TRUE(first_.Hear(R"({"name":"a"})", now_ - seconds(1)).ok());
  EXPECT_TRUE(first_.Hear(R"({"name":"b"})", now_).ok());
  EXPECT_EQ(first_.Encode(now_, 20), "0 {\"name\":\"b\"}\n");
}

TEST_F(CollectorReportsTest, LeavesOutWhatAMemberSaysBadly) {
  EXPECT_EQ(CollectorsJson({std::string("7\nx {}\n5 {\"name\":\n\n3 {\"name\":\"a\"}")}),
            "[{\"heard_seconds_ago\":0.00,\"name\":\"a\"}]");
}

}  // namespace
}  // namespace carillon
