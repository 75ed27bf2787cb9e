#include "server/members/problem_reports.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/model/problem_table.h"
#include "base/text/json_writer.h"
#include "ring/report/ring_json.h"
#include "tests/unit/ring/ring_builder.h"

namespace carillon {
namespace {

// The problems that n10 finds in one report of n20.
ClusterProblems ProblemsOfSecond(const StatusOr<std::string>& report,
                                 Health health = Health::kAlive, RingLevel level = kNewestLevel) {
  ClusterView view;
  view.state = std::make_shared<const ClusterState>(RingOf(2));
  view.viewer = TestNode(10);
  view.health.resize(2);
  view.health[1].health = health;
  view.health[1].level = level;
  return ProblemsInReports(view, {Unavailable("its own report is not read"), report});
}

auto IsOneOfKind(const std::string& kind) {
  return testing::ElementsAre(testing::Field(&ClusterProblem::kind, kind));
}

TEST(ProblemReportsTest, AProblemArrivesAsItWasReported) {
  const ClusterProblems problems = {{.kind = ReceivedKind("of_a_later_version"),
                                     .severity = Severity::kCritical,
                                     .node = "n20",
                                     .buckets = {"a", "b"},
                                     .text = "it says \"no\"",
                                     .next = "carillon top",
                                     .stops_node = true}};
  JsonWriter json;
  json.BeginObject().Key("problems");
  WriteProblems(problems, &json);
  EXPECT_EQ(ProblemsOfSecond(json.EndObject().Take()), problems);
}

TEST(ProblemReportsTest, ALiveMemberWithoutAReportIsNotTakenForWell) {
  EXPECT_THAT(ProblemsOfSecond(DeadlineExceeded("no answer")), IsOneOfKind("unreported"));
  EXPECT_THAT(ProblemsOfSecond(std::string("{")), IsOneOfKind("unreported"));
  // The view already shows a dead member, and version 0.1 has no reports.
  EXPECT_THAT(ProblemsOfSecond(Unavailable("no"), Health::kDead), testing::IsEmpty());
  EXPECT_THAT(ProblemsOfSecond(Unimplemented("no"), Health::kAlive, kLevel1), testing::IsEmpty());
}

}  // namespace
}  // namespace carillon
