#include "server/members/transfer_report.h"

#include <gtest/gtest.h>

#include "tests/unit/ring/ring_builder.h"

namespace carillon {
namespace {

TEST(TransferReportTest, ReadsBackWhatAMemberSays) {
  MemberTransfers said;
  said.pulls.pulls = {{.partition = PartitionId(7),
                       .source = TestNode(10),
                       .reason = "move",
                       .hours = 5,
                       .hours_done = 2,
                       .chunks = 11,
                       .bytes = 4096,
                       .running = std::chrono::seconds(3)}};
  said.pulls.waiting = 4;
  said.pulls.foreign = 1;
  said.bytes_per_second = 1024;
  said.bytes_known = true;
  said.bytes = {{PartitionId(7), {.by_count = {0, 8192}}}};
  const auto heard = DecodeTransfers(EncodeTransfers(said));
  ASSERT_TRUE(heard.ok()) << ToString(heard.status());
  EXPECT_EQ(EncodeTransfers(*heard), EncodeTransfers(said));
  EXPECT_EQ(heard->pulls.pulls[0].source, TestNode(10));
  EXPECT_EQ(heard->bytes, said.bytes);
}

TEST(TransferReportTest, RefusesWhatIsNoReport) {
  for (const char* text : {"", "[]", "{", R"({"pulls":1})", R"({"pulls":[],"held":[7]})"}) {
    EXPECT_EQ(DecodeTransfers(text).status().code(), StatusCode::kDataLoss) << text;
  }
}

// Two members; the second becomes a home of partition 0, and has half of it.
struct Moving {
  ClusterState state = RingOf(2);
  std::vector<MemberTransfers> members = std::vector<MemberTransfers>(2);

  Moving() {
    for (PartitionHomes& partition : state.placement) partition.homes = {0};
    state.placement[0].target = {0, 1};
    members[0].bytes_known = members[1].bytes_known = true;
    members[0].bytes = {{PartitionId(0), {.by_count = {0, 1000}}},
                        {PartitionId(1), {.by_count = {0, 1'000'000}}}};
    members[1].bytes = {{PartitionId(0), {.by_count = {0, 400}}}};
  }
};

TEST(TransferReportTest, CountsWhatANewHomeLacks) {
  Moving moving;
  AddBytesLeft(moving.state, &moving.members);
  EXPECT_TRUE(moving.members[0].pulls.bytes_left->empty());
  EXPECT_EQ(moving.members[1].pulls.bytes_left->at(PartitionId(0)), 600u);
}

TEST(TransferReportTest, TellsTheTimeByTheRateAtWhichDataComes) {
  Moving moving;
  AddBytesLeft(moving.state, &moving.members);
  EXPECT_EQ(LeftOf(moving.state, moving.members).seconds, std::nullopt);
  EXPECT_EQ(LeftOf(moving.state, moving.members).bytes, 600u);
  moving.members[1].bytes_per_second = 100;
  EXPECT_EQ(LeftOf(moving.state, moving.members).seconds, 6);
  moving.state.paused = true;
  EXPECT_EQ(LeftOf(moving.state, moving.members).seconds, std::nullopt);
  EXPECT_EQ(LeftOf(RingOf(2), moving.members).seconds, 0);
}

TEST(TransferReportTest, SaysNothingOfAMemberThatSaysNothing) {
  Moving moving;
  moving.members[1] = MemberTransfers();
  AddBytesLeft(moving.state, &moving.members);
  EXPECT_EQ(moving.members[1].pulls.bytes_left, std::nullopt);
}

}  // namespace
}  // namespace carillon
