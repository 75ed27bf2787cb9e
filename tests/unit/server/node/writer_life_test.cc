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

  // Lists one second; the others say `news` with it.
  SecondsAnswer List(Epoch epoch, const WriterNews& news) {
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
        Reply(asked, ScanReply{.seconds = {second}, .next_from = {}, .writers = news});
      }
    }
    for (const Answer& answer : Take<Answer>()) return std::get<SecondsAnswer>(answer.value);
    ADD_FAILURE() << "no answer";
    return {};
  }

  // What the others say if they have run without a pause until now.
  WriterNews Listened() const { return {.listened = {EpochsFrom(0, WallSeconds(time_.wall))}}; }

  // Sends a seal after new chunks. The two other replicas answer each write of it with `before`.
  // Returns the stamps of those writes.
  std::vector<std::uint64_t> SendSeal(const Seal& seal, const SealBefore& before) {
    effects_.clear();
    Step(CommitInput{.request = RequestId(++requests_),
                     .commit = {.bucket = "events", .epoch = seal.epoch, .dc = "1", .seal = seal},
                     .follows_chunks = true});
    std::vector<std::uint64_t> stamps;
    for (auto asked = TakeAsked<ReplicaCommit>(); !asked.empty();
         asked = TakeAsked<ReplicaCommit>()) {
      stamps.push_back(std::get<ReplicaCommit>(asked[0].message).commit.seal->stamp);
      for (const AskPeer& one : asked) Reply(one, WriteReply{.before = before});
    }
    return stamps;
  }
  bool IsAnswerLate() { return std::get<WriteAnswer>(Take<Answer>().at(0).value).is_late; }
  bool HasLiveWriter() const { return node_->watermarks().HasLiveWriter("events", "1"); }

  // Whether a second between the two seals has gone on without the writer of the first.
  bool IsPassedBetween(const WriterNews& news) {
    const SecondsAnswer list = List(Epoch(kNow - 5), news);
    const Second& second = list.seconds.at(0);
    const bool is_passed = SealedOf(list.watermarks, {}).limit > second.epoch;
    EXPECT_FALSE(second.complete);
    EXPECT_EQ(
        std::ranges::contains(NamesOfMissing(list.without, second), std::to_string(kGone.writer)),
        is_passed);
    return is_passed;
  }

  std::uint64_t requests_ = 10;
};

TEST_F(WriterLifeTest, IsNoLongerWhenTheClockWasAheadInAnEarlierLifeOfTheNode) {
  Start(std::vector<HeardSeal>{{.bucket = "events", .dc = "1", .seal = kGone, .heard_at = kAhead},
                               {.bucket = "events", .dc = "1", .seal = kLast, .heard_at = kNow}});
  EXPECT_FALSE(IsPassedBetween({}));
  GoTo(time_.now + seconds(Watermarks::kWriterLifeSeconds + 1));
  EXPECT_TRUE(IsPassedBetween(Listened()));
}

TEST_F(WriterLifeTest, IsNoLongerWhenTheClockOfAnotherHomeIsAhead) {
  Start();
  EXPECT_FALSE(IsPassedBetween({.seals = {{.dc = "1", .seal = kGone, .heard_at = kAhead},
                                          {.dc = "1", .seal = kLast, .heard_at = kNow}}}));
  GoTo(time_.now + seconds(Watermarks::kWriterLifeSeconds + 1));
  EXPECT_TRUE(IsPassedBetween(Listened()));
}

TEST_F(WriterLifeTest, LastsThroughTheTimeInWhichAllNodesWereDown) {
  Start(std::vector<HeardSeal>{
      {.bucket = "events", .dc = "1", .seal = kGone, .heard_at = kNow - 1000}});
  EXPECT_FALSE(IsPassedBetween({.seals = {{.dc = "1", .seal = kLast, .heard_at = kNow}}}));
  EXPECT_TRUE(IsPassedBetween(Listened()));
}

TEST_F(WriterLifeTest, LastsThroughTheTimeInWhichAllNodesWereSuspended) {
  Start(std::vector<HeardSeal>{{.bucket = "events", .dc = "1", .seal = kGone, .heard_at = kNow}});
  GoTo(time_.now + seconds(1000));
  Step(TickInput{});
  EXPECT_TRUE(HasLiveWriter());
}

TEST_F(WriterLifeTest, LastsThroughTheTimeWithoutAMajority) {
  Start(std::vector<HeardSeal>{{.bucket = "events", .dc = "1", .seal = kGone, .heard_at = kNow}});
  Pass(seconds(300));  // nobody answers the gossip
  EXPECT_TRUE(HasLiveWriter());
}

TEST_F(WriterLifeTest, AListOfLaterSecondsHasTheNewestWatermarkOfAnyNode) {
  Start(std::vector<HeardSeal>{{.bucket = "events", .dc = "1", .seal = kGone, .heard_at = kNow}});
  const Seal newer{.writer = kGone.writer, .epoch = kLast.epoch};
  const SecondsAnswer answer =
      List(Epoch(kNow), {.seals = {{.dc = "1", .seal = newer, .heard_at = kNow}}});
  EXPECT_EQ(answer.watermarks, (std::vector<std::pair<std::string, Epoch>>{{"1", newer.epoch}}));
}

TEST_F(WriterLifeTest, ShowsInTheFirstListOfANodeEvenIfNoListedSecondIsSealed) {
  Start();
  const SecondsAnswer answer =
      List(Epoch(kNow), {.seals = {{.dc = "1", .seal = kLast, .heard_at = kNow}}});
  EXPECT_EQ(answer.watermarks, (std::vector<std::pair<std::string, Epoch>>{{"1", kLast.epoch}}));
  ASSERT_EQ(answer.seconds.size(), 1);
  EXPECT_EQ(answer.seconds[0].chunks.size(), 1);
  EXPECT_FALSE(answer.seconds[0].complete);
}

TEST_F(WriterLifeTest, BeginsAgainAfterALeaveThroughANodeWhoseClockIsAhead) {
  Start();
  const std::uint64_t leave = (kNow + 2) * 1000;
  EXPECT_EQ(SendSeal(kLast, {.sealed = kGone.epoch, .stamp = leave, .has_left = true}),
            (std::vector{kNow * 1000, leave + 1}));
  EXPECT_FALSE(IsAnswerLate());
  EXPECT_TRUE(HasLiveWriter());
}

TEST_F(WriterLifeTest, ChunksAreLateIfAReplicaKnowsThatTheirWriterHasSealedTheSecond) {
  Start();
  EXPECT_EQ(SendSeal(kGone, {.sealed = kLast.epoch, .stamp = 1}).size(), 1);
  EXPECT_TRUE(IsAnswerLate());
  SendSeal(kLast, {.sealed = kGone.epoch, .stamp = 1});
  EXPECT_FALSE(IsAnswerLate());
}

TEST_F(WriterLifeTest, AStoredSealOfAnEarlierReleaseCountsUnlessItsBucketWasCreatedSince) {
  for (const std::uint64_t generation : {4, 6}) {
    ClusterState state = State();
    state.version = StateVersion(7);
    state.seals_stamped_since = StateVersion(5);
    state.bucket_generations["events"] = StateVersion(generation);
    Start({.state = Share(state), .acceptor = {}, .lives = {54, 55}},
          {{.bucket = "events", .dc = "1", .seal = kGone, .heard_at = kNow}});
    EXPECT_EQ(HasLiveWriter(), generation == 4);
  }
}

}  // namespace
}  // namespace carillon
