#include "server/api/ring_codec.h"

#include <gtest/gtest.h>

#include "client/admin/ring_conversion.h"
#include "ring/report/advice.h"

namespace carillon {
namespace {

// `ring status` of version 0.5 exits with 3 for every kind in `problems` that it does not know.
TEST(RingCodecTest, NewKindsOfAdviceReachOnlyClientsThatKnowThem) {
  const ClusterProblems problems = {
      {.kind = "disk_full", .severity = Severity::kCritical, .text = "a", .next = ""},
      {.kind = kCollectorSilent, .text = "b", .next = ""},
      {.kind = kSourceUnreadable, .text = "c", .next = ""},
      {.kind = "follower_missed", .text = "d", .next = ""},
      {.kind = kOverloaded, .text = "f", .next = ""},
      {.kind = "gossip_key", .severity = Severity::kInfo, .text = "e", .next = ""}};
  v1::ProblemList message;
  ToProto(problems, &message);
  ASSERT_EQ(message.problems_size(), 2);
  EXPECT_EQ(message.problems(0).kind(), "disk_full");
  EXPECT_EQ(message.problems(1).kind(), "gossip_key");
  EXPECT_EQ(message.later_advice_size(), 1);  // version 0.6 judges `advice` by kind too
  EXPECT_EQ(FromMessage(message), problems);
}

}  // namespace
}  // namespace carillon
