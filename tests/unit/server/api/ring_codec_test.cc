#include "server/api/ring_codec.h"

#include <gtest/gtest.h>

#include "base/model/problem_table.h"
#include "client/admin/ring_conversion.h"

namespace carillon {
namespace {

TEST(RingCodecTest, AllAdviceIsInOneList) {
  const ClusterProblems problems = {
      {.kind = KnownKind("disk_full"), .severity = Severity::kCritical, .text = "a", .next = ""},
      {.kind = KnownKind("collector_silent"), .text = "b", .next = ""},
      {.kind = KnownKind("overloaded"), .text = "c", .next = ""},
      {.kind = KnownKind("gossip_key"), .severity = Severity::kInfo, .text = "d", .next = ""}};
  v1::ProblemList message;
  ToProto(problems, &message);
  ASSERT_EQ(message.problems_size(), 1);
  EXPECT_EQ(message.problems(0).kind(), "disk_full");
  EXPECT_EQ(message.other_advice_size(), 3);
  EXPECT_EQ(FromMessage(message), problems);
}

TEST(RingCodecTest, AnUnknownKindIsAFailureUnlessItComesAsAdvice) {
  v1::ProblemList message;
  message.add_other_advice()->set_kind("of_a_later_version");
  EXPECT_EQ(VerdictOf(FromMessage(message)), HealthVerdict::kAllWell);
  message.add_problems()->set_kind("of_a_later_version");
  EXPECT_EQ(VerdictOf(FromMessage(message)), HealthVerdict::kUnhealthy);
}

}  // namespace
}  // namespace carillon
