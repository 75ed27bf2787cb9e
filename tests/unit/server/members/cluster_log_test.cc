#include "server/members/cluster_log.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/model/problem_table.h"
#include "tests/unit/tools/carillon/ring_samples.h"

namespace carillon {
namespace {

using std::chrono::seconds;
using testing::ElementsAre;
using testing::IsEmpty;

class ClusterLogTest : public testing::Test {
 protected:
  // The lines of one observation after `pause`, each behind the first letter of its level.
  std::vector<std::string> Observe(Duration pause = seconds(2)) {
    now_ += pause;
    ClusterView view = ViewOfState(state_);
    view.health.back().health = last_health_;
    view.history = history_;
    if (has_left_) view.viewer = {};
    std::vector<std::string> texts;
    for (const ClusterLog::Line& line : log_.Observe(view, problems_, now_)) {
      texts.push_back(fmt::format("{} {}", "DIWE"[static_cast<int>(line.level)], line.text));
    }
    return texts;
  }

  void AddVersion(const std::string& note) {
    state_ = NextVersionOf(state_, note);
    StateRecord& record = history_.emplace_back();
    record.version = state_.version;
    record.note = note;
  }

  static ClusterProblem Problem(const std::string& text, Severity severity = Severity::kWarning) {
    return {.kind = ReceivedKind("hook"),
            .severity = severity,
            .node = "n1",
            .text = text,
            .next = "look"};
  }

  ClusterState state_ = SampleState();
  Health last_health_ = Health::kAlive;
  bool has_left_ = false;
  std::vector<StateRecord> history_;
  ClusterProblems problems_;
  Instant now_;
  ClusterLog log_{state_};
};

TEST_F(ClusterLogTest, LogsEachChangeOfHealthOnce) {
  EXPECT_THAT(Observe(), IsEmpty());
  for (const auto& [health, line] : {std::pair(Health::kSuspect, "W node n3 is suspect"),
                                     {Health::kDead, "W node n3 is dead"},
                                     {Health::kAlive, "I node n3 is alive"},
                                     {Health::kDegraded, "W node n3 is degraded"},
                                     {Health::kLeft, "I node n3 has stopped"}}) {
    last_health_ = health;
    EXPECT_THAT(Observe(), ElementsAre(line));
    EXPECT_THAT(Observe(), IsEmpty());
  }
}

TEST_F(ClusterLogTest, LimitsTheLinesOfAFlappingMemberAndLogsItsLastHealth) {
  std::size_t lines = 0;
  for (int i = 0; i < 300; ++i) {  // ten minutes
    last_health_ = i % 2 == 0 ? Health::kSuspect : Health::kAlive;
    lines += Observe().size();
  }
  EXPECT_EQ(lines, ClusterLog::kHealthBurst + 9);
  last_health_ = Health::kDead;
  EXPECT_THAT(Observe(ClusterLog::kHealthInterval),
              ElementsAre("W node n3 is dead; its health changed 30 times"));
  EXPECT_THAT(Observe(ClusterLog::kHealthInterval), IsEmpty());
}

TEST_F(ClusterLogTest, LogsMembersThatJoinAndLeave) {
  state_.members.push_back({.node = SampleNode(4), .name = "n4", .address = "host:1"});
  EXPECT_THAT(Observe(), ElementsAre("I node n4 has joined, at host:1"));
  state_.members.pop_back();
  EXPECT_THAT(Observe(), ElementsAre("I node n4 has left the cluster"));
  EXPECT_THAT(Observe(), IsEmpty());
}

TEST_F(ClusterLogTest, LogsACommitItsPauseAndItsEnd) {
  AddVersion("plan a saved");
  AddVersion("plan a committed");
  state_.placement[0].target = {1, 2, 0};
  EXPECT_THAT(Observe(), ElementsAre("I ring: plan a committed (version 3)"));
  AddVersion("n2 is ready: dual");
  EXPECT_THAT(Observe(), IsEmpty());
  AddVersion("moves paused");
  EXPECT_THAT(Observe(), ElementsAre("I ring: moves paused (version 5)"));
  state_.placement[0].target.clear();
  EXPECT_THAT(Observe(), ElementsAre("I ring: all moves have ended, after 6.0 s"));
  EXPECT_THAT(Observe(), IsEmpty());
}

TEST_F(ClusterLogTest, LogsCommitsThatEndBetweenTwoObservations) {
  AddVersion("plan a committed");
  AddVersion("plan b committed");
  const std::string ended = "I ring: all moves have ended";
  EXPECT_THAT(Observe(), ElementsAre("I ring: plan a committed (version 2)", ended,
                                     "I ring: plan b committed (version 3)", ended));
}

TEST_F(ClusterLogTest, LogsMovesWhoseCommitTheNodeHasMissed) {
  state_.placement[0].target = {1, 2, 0};
  EXPECT_THAT(Observe(), ElementsAre("I ring: moving 1 partition (version 1)"));
  EXPECT_THAT(Observe(), IsEmpty());
}

TEST_F(ClusterLogTest, LogsAProblemOnceThoughItFlapsAndItsTextChanges) {
  problems_ = {Problem("late by 1 s")};
  EXPECT_THAT(Observe(), ElementsAre("W problem hook on n1: late by 1 s; next: look"));
  problems_.clear();
  EXPECT_THAT(Observe(), IsEmpty());
  problems_ = {Problem("late by 5 s")};
  EXPECT_THAT(Observe(), IsEmpty());
  problems_.clear();
  EXPECT_THAT(Observe(ProblemLog::kProblemEndsAfter - seconds(1)), IsEmpty());
  EXPECT_THAT(Observe(seconds(1)), ElementsAre("I problem hook on n1 has ended, after 4.0 s"));
  problems_ = {Problem("late again")};
  EXPECT_THAT(Observe(), ElementsAre("W problem hook on n1: late again; next: look"));
}

TEST_F(ClusterLogTest, LogsAFurtherProblemOfAKindAndAHigherSeverity) {
  problems_ = {Problem("b fails")};
  EXPECT_EQ(Observe().size(), 1);
  problems_ = {Problem("a fails"), Problem("b fails")};
  EXPECT_THAT(Observe(), ElementsAre("W problem hook on n1: a fails; next: look"));
  problems_.back().severity = Severity::kCritical;
  EXPECT_THAT(Observe(), ElementsAre("E problem hook on n1: b fails; next: look"));
  EXPECT_THAT(Observe(), IsEmpty());
}

TEST_F(ClusterLogTest, WarnsOfTooFewReplicasOnlyWhenNoChangeIsStaged) {
  problems_ = {{.kind = KnownKind("few_homes"), .text = "too few", .next = "plan"}};
  state_.staged.emplace_back();
  EXPECT_THAT(Observe(), IsEmpty());
  state_.staged.clear();
  EXPECT_THAT(Observe(), ElementsAre("W problem few_homes: too few; next: plan"));
  state_.staged.emplace_back();
  for (int i = 0; i < 40; ++i) EXPECT_THAT(Observe(), IsEmpty()) << "it has not ended";
}

TEST_F(ClusterLogTest, ANodeThatHasLeftSaysSoOnceAndReportsNothingElse) {
  has_left_ = true;
  last_health_ = Health::kDead;
  problems_ = {Problem("no majority", Severity::kCritical)};
  EXPECT_THAT(Observe(),
              ElementsAre("I this node is no longer a member of the cluster, and can be stopped"));
  EXPECT_THAT(Observe(), IsEmpty());
}

TEST_F(ClusterLogTest, GivesNoDurationForAProblemThatItSawOnce) {
  problems_ = {{.kind = ReceivedKind("hook"), .node = "n1", .text = "it fails", .next = "look"}};
  Observe();
  problems_.clear();
  EXPECT_THAT(Observe(ProblemLog::kProblemEndsAfter),
              ElementsAre("I problem hook on n1 has ended"));
}

TEST_F(ClusterLogTest, DoesNotRepeatHealthAsAProblem) {
  last_health_ = Health::kDead;
  problems_ = {{.kind = KnownKind("away"), .node = "n3", .text = "n3 is dead", .next = "start it"}};
  EXPECT_THAT(Observe(), ElementsAre("W node n3 is dead"));
}

}  // namespace
}  // namespace carillon
