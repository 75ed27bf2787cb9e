#include "tests/unit/server/node/three_nodes_fixture.h"

namespace carillon {
namespace {

using std::chrono::seconds;

// Writer 1 went away long ago; whoever heard it has a clock that is ahead. Writer 2 has sealed
// more.
class WriterLifeTest : public ThreeNodesFixture {
 protected:
  static constexpr std::uint64_t kAhead = kNow + 1000;
  static constexpr Seal kGone{.writer = 1, .epoch = Epoch(kNow - 9)};
  static constexpr Seal kLast{.writer = 2, .epoch = Epoch(kNow - 2)};

  // Lists one second; the others say `seals` with it.
  SecondsAnswer List(Epoch epoch, const std::vector<HeardSealLine>& seals) {
    effects_.clear();
    Step(ListSecondsInput{.request = RequestId(1),
                          .bucket = "events",
                          .range = {epoch, Epoch(epoch.value() + 1)},
                          .filter = {}});
    Second second;
    second.epoch = epoch;
    second.dc = "1";
    second.chunks.push_back(
        {.key = {.epoch = second.epoch, .dc = "1", .cell = "c", .type = "t", .subtype = "s"}});
    for (int round = 0; round < 2; ++round) {  // what is news is read again
      for (const ScanSeconds& scan : Take<ScanSeconds>()) {
        Step(ScanDone{.operation = scan.operation, .status = OkStatus(), .seconds = {second}});
      }
      for (const AskPeer& asked : TakeAsked<ReplicaScan>()) {
        Reply(asked, ScanReply{.seconds = {second}, .next_from = {}, .seals = seals});
      }
    }
    for (const Answer& answer : Take<Answer>()) return std::get<SecondsAnswer>(answer.value);
    ADD_FAILURE() << "no answer";
    return {};
  }

  // What the others say if they have run without a pause until now.
  std::vector<HeardSealLine> Listened() const {
    const HeardSeal heard = Watermarks().SealsOf("events", WallSeconds(time_.wall)).at(0);
    return {{.dc = heard.dc, .seal = heard.seal, .heard_at = heard.heard_at}};
  }

  // Whether a second between the two seals is complete.
  bool IsCompleteBetween(const std::vector<HeardSealLine>& seals) {
    const std::vector<Second> found = List(Epoch(kNow - 5), seals).seconds;
    return found.size() == 1 && found[0].complete;
  }
};

TEST_F(WriterLifeTest, IsNoLongerWhenTheClockWasAheadInAnEarlierLifeOfTheNode) {
  Start(std::vector<HeardSeal>{{.bucket = "events", .dc = "1", .seal = kGone, .heard_at = kAhead},
                               {.bucket = "events", .dc = "1", .seal = kLast, .heard_at = kNow}});
  EXPECT_FALSE(IsCompleteBetween({}));
  GoTo(time_.now + seconds(Watermarks::kWriterLifeSeconds + 1));
  EXPECT_TRUE(IsCompleteBetween(Listened()));
}

TEST_F(WriterLifeTest, IsNoLongerWhenTheClockOfAnotherHomeIsAhead) {
  Start();
  EXPECT_FALSE(IsCompleteBetween({{.dc = "1", .seal = kGone, .heard_at = kAhead},
                                  {.dc = "1", .seal = kLast, .heard_at = kNow}}));
  GoTo(time_.now + seconds(Watermarks::kWriterLifeSeconds + 1));
  EXPECT_TRUE(IsCompleteBetween(Listened()));
}

TEST_F(WriterLifeTest, LastsThroughTheTimeInWhichAllNodesWereDown) {
  Start(std::vector<HeardSeal>{
      {.bucket = "events", .dc = "1", .seal = kGone, .heard_at = kNow - 1000}});
  EXPECT_FALSE(IsCompleteBetween({{.dc = "1", .seal = kLast, .heard_at = kNow}}));
  EXPECT_TRUE(IsCompleteBetween(Listened()));
}

TEST_F(WriterLifeTest, LastsThroughTheTimeInWhichAllNodesWereSuspended) {
  Start(std::vector<HeardSeal>{{.bucket = "events", .dc = "1", .seal = kGone, .heard_at = kNow}});
  GoTo(time_.now + seconds(1000));
  Step(TickInput{});
  EXPECT_TRUE(node_->watermarks().HasLiveWriter("events", "1", kNow + 1120));
  EXPECT_FALSE(node_->watermarks().HasLiveWriter("events", "1", kNow + 1121));
}

TEST_F(WriterLifeTest, LastsThroughTheTimeWithoutAMajority) {
  Start(std::vector<HeardSeal>{{.bucket = "events", .dc = "1", .seal = kGone, .heard_at = kNow}});
  Pass(seconds(300));  // nobody answers the gossip
  EXPECT_TRUE(node_->watermarks().HasLiveWriter("events", "1", kNow + 300));
}

TEST_F(WriterLifeTest, AListOfLaterSecondsHasTheNewestWatermarkOfAnyNode) {
  Start(std::vector<HeardSeal>{{.bucket = "events", .dc = "1", .seal = kGone, .heard_at = kNow}});
  const Seal newer{.writer = kGone.writer, .epoch = kLast.epoch};
  const SecondsAnswer answer = List(Epoch(kNow), {{.dc = "1", .seal = newer, .heard_at = kNow}});
  EXPECT_EQ(answer.watermarks, (std::vector<std::pair<std::string, Epoch>>{{"1", newer.epoch}}));
}

TEST_F(WriterLifeTest, ShowsInTheFirstListOfANodeEvenIfNoListedSecondIsSealed) {
  Start();
  const SecondsAnswer answer = List(Epoch(kNow), {{.dc = "1", .seal = kLast, .heard_at = kNow}});
  EXPECT_EQ(answer.watermarks, (std::vector<std::pair<std::string, Epoch>>{{"1", kLast.epoch}}));
  ASSERT_EQ(answer.seconds.size(), 1);
  EXPECT_EQ(answer.seconds[0].chunks.size(), 1);
  EXPECT_FALSE(answer.seconds[0].complete);
}

}  // namespace
}  // namespace carillon
