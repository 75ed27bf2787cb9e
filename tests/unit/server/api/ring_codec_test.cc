#include "server/api/ring_codec.h"

#include <gtest/gtest.h>

#include "base/model/problem_table.h"
#include "client/admin/ring_conversion.h"
#include "ring/report/collector_status.h"

namespace carillon {
namespace {

// `ring status` of version 0.5 exits with 3 for every kind in `problems` that it does not know.
TEST(RingCodecTest, NewKindsOfAdviceReachOnlyClientsThatKnowThem) {
  const ClusterProblems problems = {
      {.kind = KnownKind("disk_full"), .severity = Severity::kCritical, .text = "a", .next = ""},
      {.kind = KnownKind("collector_silent"), .text = "b", .next = ""},
      {.kind = KnownKind(kSourceUnreadable), .text = "c", .next = ""},
      {.kind = KnownKind("follower_missed"), .text = "d", .next = ""},
      {.kind = KnownKind("overloaded"), .text = "f", .next = ""},
      {.kind = KnownKind("gossip_key"), .severity = Severity::kInfo, .text = "e", .next = ""}};
  v1::ProblemList message;
  ToProto(problems, &message);
  ASSERT_EQ(message.problems_size(), 2);
  EXPECT_EQ(message.problems(0).kind(), "disk_full");
  EXPECT_EQ(message.problems(1).kind(), "gossip_key");
  EXPECT_EQ(message.later_advice_size(), 1);  // version 0.6 judges `advice` by kind too
  EXPECT_EQ(FromMessage(message), problems);
}

// Version 0.7 reads the first three lists, and judges their entries by kind.
TEST(RingCodecTest, AdviceOnColumnsIsInAListThatReleasedClientsSkip) {
  const ClusterProblems problems = {
      {.kind = KnownKind("columns_lack_room"), .text = "a", .next = ""},
      {.kind = KnownKind("columns_behind"), .text = "b", .next = ""}};
  v1::ProblemList message;
  ToProto(problems, &message);
  EXPECT_EQ(message.other_advice_size(), 2);
  EXPECT_EQ(FromMessage(message), problems);
}

TEST(RingCodecTest, AnUnknownKindIsAFailureUnlessItComesAsAdvice) {
  v1::ProblemList message;
  message.add_other_advice()->set_kind("of_a_later_version");
  message.add_problems()->set_kind("columns_lack_room");  // as a node of 0.7 sends it
  EXPECT_EQ(VerdictOf(FromMessage(message)), HealthVerdict::kAllWell);
  message.add_problems()->set_kind("of_a_later_version");
  EXPECT_EQ(VerdictOf(FromMessage(message)), HealthVerdict::kUnhealthy);
}

}  // namespace
}  // namespace carillon
