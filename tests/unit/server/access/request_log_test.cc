#include "server/access/request_log.h"

#include <gmock/gmock.h>

#include "ring/report/problem.h"
#include "server/access/access_gate.h"
#include "tests/unit/server/access/set_clock.h"

namespace carillon {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;

class RequestLogTest : public testing::Test {
 protected:
  Visit Enter(const std::string& call, const std::string& bucket) {
    return *gate_.Enter({.address = "10.0.0.5:4242"}, *FindCall(call), bucket);
  }
  static std::optional<std::string_view> FindCall(const std::string& call) {
    return FindAccessRule(call)->call;
  }
  Instant At(Duration passed) const { return Instant(std::chrono::hours(1)) + passed; }

  SetClock clock_;
  std::vector<std::string> lines_;
  RequestLog log_{{.slow = seconds(1), .clock = &clock_, .write = [this](const std::string& line) {
                     lines_.push_back(line);
                   }}};
  std::shared_ptr<ClusterState> state_ = std::make_shared<ClusterState>();
  AccessGate gate_{{.state = [this] { return state_; }, .clock = &clock_, .requests = &log_}};
};

TEST_F(RequestLogTest, SaysWhoAskedWhatAndWhereTheTimeWent) {
  log_.SetWaitsOf([this](std::uint64_t first, std::uint64_t last) {
    EXPECT_EQ(first, 7u);
    EXPECT_EQ(last, 7u);
    return std::vector<RequestWait>{
        {.what = "the disk", .began = At({}), .ended = At(milliseconds(30))},
        {.what = "node2", .began = At({}), .ended = At(seconds(2)), .goes_on = true}};
  });
  Visit visit = Enter("PutChunk", "events");
  visit.trace->AddWork(7);
  visit.trace->SetSubject("5:1:c:WEB:app:chunk0");
  visit.trace->AddBytesIn(8'200);
  clock_.passed = milliseconds(2'100);
  visit = {};
  EXPECT_THAT(lines_, ElementsAre("slow request: PutChunk events 5:1:c:WEB:app:chunk0 (8.2 KB) "
                                  "from 10.0.0.5:4242 took 2.1 s: 2.0 s for node2, without an "
                                  "answer, 30 ms for the disk"));
  EXPECT_EQ(log_.slow_requests(), 1u);
}

TEST_F(RequestLogTest, AdvisesOfWritesThatStaySlow) {
  for (const char* call : {"Query", "CommitSecond"}) {
    EXPECT_THAT(log_.Problems("node1"), IsEmpty());
    for (int i = 0; i < 20; ++i) {
      const Visit visit = Enter(call, "events");
      for (int put = 0; put < 10; ++put) (void)Enter("PutChunk", "events");  // these are fast
      const Instant began = clock_.Now();
      clock_.passed += seconds(2);
      visit.trace->AddWait({.what = "node2", .began = began, .ended = clock_.Now()});
    }
  }
  const ClusterProblems problems = log_.Problems("node1");
  ASSERT_THAT(problems, SizeIs(1));
  EXPECT_THAT(problems[0].text, testing::StartsWith("writes to node1 have been slow for 38"));
  EXPECT_THAT(problems[0].text, testing::EndsWith("took 2.0 s: 2.0 s for node2"));
  EXPECT_TRUE(IsClusterWell(problems));
}

TEST_F(RequestLogTest, AdvisesOfQuickWritesThatFallFarBehind) {
  const std::uint64_t first = WallSeconds(clock_.WallNow());
  for (std::uint64_t i = 0; i <= 120; ++i) {
    const Visit visit = Enter("PutChunk", "events");
    visit.trace->AddWrittenSecond(Epoch(first + (i / 4)));
    clock_.passed += milliseconds(500);
  }
  const ClusterProblems problems = log_.Problems("node1");
  ASSERT_THAT(problems, SizeIs(1));
  EXPECT_THAT(problems[0].text, HasSubstr("those to bucket events are 3"));
  EXPECT_TRUE(IsClusterWell(problems));
  clock_.passed += seconds(10);
  EXPECT_THAT(log_.Problems("node1"), IsEmpty());
}

TEST_F(RequestLogTest, AdvisesOfAWriteThatDoesNotEnd) {
  const Visit query = Enter("Query", "events");
  clock_.passed = seconds(1);
  const Visit put = Enter("PutChunk", "events");
  clock_.passed = seconds(30);
  EXPECT_THAT(log_.Problems("node1"), IsEmpty());
  clock_.passed = seconds(31);
  EXPECT_THAT(log_.Problems("node1"), SizeIs(1));
}

TEST_F(RequestLogTest, SaysNothingOfQuickOnes) {
  Visit visit = Enter("GetChunk", "events");
  clock_.passed = milliseconds(999);
  visit = {};
  EXPECT_THAT(lines_, IsEmpty());
}

TEST_F(RequestLogTest, TakesALongReadForSlowOnlyIfItHadToWaitLong) {
  Visit quick = Enter("ReadRange", "events");
  quick.trace->SetOpenEnded();
  quick.trace->SetSubject({.first = Epoch(10), .limit = Epoch(20)});
  Visit slow = quick;
  slow.trace = log_.Begin(slow);
  slow.trace->SetOpenEnded();
  slow.trace->SetSubject({.first = Epoch(20), .limit = Epoch(30)});
  for (int i = 0; i < 30; ++i) {
    quick.trace->AddWait(
        {.what = "the disk", .began = At(seconds(i)), .ended = At(seconds(i) + milliseconds(900))});
  }
  WaitsInto(slow.trace)("node3", At({}), std::nullopt);
  WaitsInto(slow.trace)("node3", At({}), At(seconds(1)));
  clock_.passed = seconds(30);
  quick = {};
  slow = {};
  EXPECT_THAT(lines_, ElementsAre(HasSubstr("ReadRange events 20 to 30 from 10.0.0.5:4242 took "
                                            "30.0 s: 1.0 s for node3")));
}

TEST_F(RequestLogTest, WatchesEachRequestOfAStreamByItself) {
  const Visit stream = Enter("PutChunks", "");
  clock_.passed = seconds(50);
  Visit batch = gate_.EnterAgain(stream);
  ASSERT_TRUE(gate_.CheckAlso(batch, Need::kWrite, "events").ok());
  clock_.passed = seconds(52);
  batch = {};
  EXPECT_THAT(lines_,
              ElementsAre(HasSubstr(
                  "PutChunks events from 10.0.0.5:4242 took 2.0 s: 2.0 s in the node itself")));
}

TEST_F(RequestLogTest, LeavesLinesOutWhenEverythingIsSlow) {
  std::vector<Visit> visits;
  for (int i = 0; i < LogPace::kMostLines + 5; ++i) visits.push_back(Enter("Claim", "events"));
  clock_.passed = seconds(2);
  visits.clear();
  EXPECT_THAT(lines_, SizeIs(LogPace::kMostLines));
  EXPECT_EQ(log_.slow_requests(), LogPace::kMostLines + 5u);
  Visit last = Enter("Claim", "events");
  clock_.passed += LogPace::kSpan;
  last = {};
  EXPECT_THAT(lines_.back(), HasSubstr("; 5 earlier slow requests were not logged"));
}

TEST_F(RequestLogTest, TellsWhatIsUnderWayAndWhoDidHowMuch) {
  log_.SetWaitsOf([this](std::uint64_t, std::uint64_t) {
    return std::vector<RequestWait>{{.what = "node2", .began = At({}), .ended = clock_.Now()}};
  });
  Visit first = Enter("PutChunk", "events");
  first.trace->AddWork(3);
  clock_.passed = seconds(1);
  Visit second = Enter("GetChunk", "events");
  Visit over = Enter("GetChunk", "events");
  Visit reads = Enter("ReadRange", "events");
  reads.trace->SetOpenEnded();
  reads.trace->AddBytesOut(1'000);
  clock_.passed = seconds(3);
  over = {};
  RequestLog::Activity now = log_.Look(10);
  ASSERT_THAT(now.requests, SizeIs(2));
  EXPECT_EQ(ToText(now.requests[0]),
            "PutChunk events from 10.0.0.5:4242 took 3.0 s: 3.0 s for node2");
  EXPECT_EQ(now.requests[1].call, "GetChunk");
  EXPECT_THAT(log_.Look(1).requests, SizeIs(1));
  std::sort(now.uses.begin(), now.uses.end(),
            [](const RequestUse& a, const RequestUse& b) { return a.call < b.call; });
  ASSERT_THAT(now.uses, SizeIs(3));
  EXPECT_EQ(now.uses[0].who, "10.0.0.5");
  EXPECT_EQ(now.uses[0].counts.requests, 1u) << "of two, one is answered";
  EXPECT_EQ(now.uses[0].counts.time, seconds(4)) << "and both count";
  EXPECT_EQ(now.uses[2].counts.bytes_out, 1'000u);
  EXPECT_EQ(now.uses[2].counts.time, Duration::zero()) << "its client takes it";
}

TEST(WaitsTextTest, SaysWhereTheTimeWentAndCountsItOnce) {
  const Instant start(seconds(100));
  const auto wait = [&](const char* what, int from, int to) {
    return RequestWait{.what = what, .began = start + seconds(from), .ended = start + seconds(to)};
  };
  RequestReport report{.took = seconds(10)};
  report.waits = {wait("the disk", 4, 5), wait("node2", 2, 6), wait("node2", 0, 4),
                  wait("node2", 1, 2), wait("node2", 8, 9)};
  EXPECT_EQ(WaitsText(report), "7.0 s for node2, 1.0 s for the disk");
  report.took = seconds(20);
  EXPECT_EQ(WaitsText(report), "13.0 s in the node itself, 7.0 s for node2, 1.0 s for the disk");
  report.is_open_ended = true;  // that may be the client's
  EXPECT_EQ(WaitsText(report), "7.0 s for node2, 1.0 s for the disk");
}

}  // namespace
}  // namespace carillon
