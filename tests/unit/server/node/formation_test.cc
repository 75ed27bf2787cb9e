#include "server/node/membership/formation.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>

#include "base/random.h"
#include "tests/unit/ring/ring_builder.h"

namespace carillon {
namespace {

using SeedKind = SeedAnswer::Kind;
using StepKind = FormationStep::Kind;

SeedAnswer NoClusterAt(std::uint8_t process) {
  return {.kind = SeedKind::kNoCluster, .process = TestUuid(process)};
}

TEST(FormationTest, OnlyTheFirstNodeFoundsAndOnlyWhenAllHaveAnswered) {
  const std::vector all = {NoClusterAt(1), NoClusterAt(2), NoClusterAt(3)};
  EXPECT_EQ(NextFormationStep(TestUuid(1), all).kind, StepKind::kFound);
  EXPECT_EQ(NextFormationStep(TestUuid(2), all).kind, StepKind::kAwaitFounder);
  const FormationStep silent = NextFormationStep(TestUuid(1), {NoClusterAt(1), {}, NoClusterAt(3)});
  EXPECT_EQ(silent.kind, StepKind::kAwaitSeeds);
  EXPECT_THAT(silent.seeds, testing::ElementsAre(1));
}

TEST(FormationTest, ANodeThatAnswersAtTwoAddressesCountsOnce) {
  EXPECT_EQ(NextFormationStep(TestUuid(1), {NoClusterAt(1), NoClusterAt(2), NoClusterAt(2)}).kind,
            StepKind::kAwaitDistinct);
}

TEST(FormationTest, OneMemberIsEnoughToJoin) {
  const FormationStep step =
      NextFormationStep(TestUuid(1), {NoClusterAt(1), {}, {.kind = SeedKind::kInCluster}});
  EXPECT_EQ(step.kind, StepKind::kJoin);
  EXPECT_THAT(step.seeds, testing::ElementsAre(2));
}

TEST(FormationTest, DirectoriesWithATraceOfAClusterAreNotNew) {
  const NodeIdentity draft{.cluster = {}, .node = TestUuid(10)};
  const NodeIdentity named{.cluster = TestUuid(1), .node = TestUuid(10)};
  const SharedState state = Share(RingOf(1));
  EXPECT_EQ(StageOf({{}, {.identity = draft}}), DirectoryStage::kNew);
  EXPECT_EQ(StageOf({{}, {.state = state}}), DirectoryStage::kFounding);
  EXPECT_EQ(StageOf({{}, {.identity = named}}), DirectoryStage::kUsed);
  EXPECT_EQ(StageOf({{.identity = draft, .state = state}}), DirectoryStage::kUsed);
  EXPECT_EQ(StageOf({{}, {.status = DataLoss("unreadable")}}), DirectoryStage::kUsed);
}

TEST(FormationTest, TheFirstPlanWaitsUntilAllMembersRunAndIsNotYetTheCopies) {
  const std::set all = {TestNode(10), TestNode(20), TestNode(30)};
  ClusterState state = *WithJoining(RingOf(1), TestMember(20));
  EXPECT_EQ(WithFirstPlan(state, 3, all, TestUuid(9)).status().code(), StatusCode::kUnavailable);
  state = *WithJoining(state, TestMember(30));
  EXPECT_EQ(WithFirstPlan(state, 3, {TestNode(10), TestNode(20)}, TestUuid(9)).status().code(),
            StatusCode::kUnavailable);
  state = *WithFirstPlan(*WithFirstPlan(state, 3, all, TestUuid(9)), 3, all, TestUuid(9));
  EXPECT_TRUE(state.IsMoving());
  EXPECT_FALSE(IsFormed(state, 3));
  EXPECT_EQ(WithFirstPlan(state, 3, all, TestUuid(9)).status().code(),
            StatusCode::kFailedPrecondition);
}

TEST(FormationTest, AClusterStaysFormedWhenTheExpectedSizeGrowsOrOneNodeSurvives) {
  EXPECT_TRUE(IsFormed(RingOf(3), 8));
  EXPECT_TRUE(IsFormed(RingOf(2), 3));
  ClusterState survivor = RingOf(1);
  EXPECT_FALSE(IsFormed(survivor, 3));
  survivor.generation = 1;
  EXPECT_TRUE(IsFormed(survivor, 3));
}

// Machines with one configuration, which start, crash, lose their volumes, and are cut off in a
// random order. Each probe and each step of a join is an event of its own, so answers can be stale.
// A cluster counts as accepting writes from its first commit on, which is earlier than it does.
class FormingMachines {
 public:
  struct Faults {
    bool loses_volumes = false;
    bool founds_on_silence = false;  // a broken rule
  };

  FormingMachines(std::uint64_t seed, Faults faults)
      : faults_(faults), random_(seed), machines_(2 + random_.Below(4)) {}

  // False: a cluster that accepts writes has had members at the same time as a later cluster.
  bool Run(int steps, bool with_faults) {
    if (!with_faults) {
      for (Machine& machine : machines_) machine.side = 0;
    }
    for (int step = 0; step < steps; ++step) {
      const std::size_t at = random_.Below(machines_.size());
      if (with_faults && random_.OneIn(12)) {
        Harm(&machines_[at]);
      } else {
        Advance(at);
      }
      if (WritingClusters() > 1 || has_founded_beside_writer_) return false;
    }
    return true;
  }

  std::size_t WritingClusters() const {
    std::set<Uuid> writing;
    for (const Machine& machine : machines_) {
      if (machine.cluster && VotersOf(clusters_.at(*machine.cluster)).size() > 1) {
        writing.insert(*machine.cluster);
      }
    }
    return writing.size();
  }

 private:
  struct Machine {
    NodeId node;                  // on the volume
    std::optional<Uuid> cluster;  // on the volume
    std::optional<Uuid> process;  // nullopt: down
    std::vector<SeedAnswer> answers;
    std::optional<std::size_t> seed;  // which it asks to join
    std::optional<Uuid> admitted;     // the reply, which is not on the volume yet
    bool founds = false;              // it has decided to, and has written nothing yet
    std::uint64_t side = 0;           // of a split network
  };

  Uuid NewId() {
    Uuid id;
    for (auto& byte : id.bytes) byte = static_cast<std::uint8_t>(random_.Next());
    return id;
  }

  void Harm(Machine* machine) {
    if (random_.OneIn(2)) {
      machine->side = random_.OneIn(4) ? 1 : 0;
    } else if (faults_.loses_volumes && random_.OneIn(2)) {
      *machine = {.side = machine->side};
    } else {
      *machine = {.node = machine->node, .cluster = machine->cluster, .side = machine->side};
    }
  }

  static bool Reaches(const Machine& from, const Machine& to) {
    return to.process && from.side == to.side;
  }

  Member MemberAt(std::size_t at) const {
    Member member = TestMember(static_cast<std::uint8_t>(at));
    member.node = machines_[at].node;
    return member;
  }

  void Advance(std::size_t at) {
    Machine& machine = machines_[at];
    if (!machine.process) {
      machine.process = NewId();
      if (machine.node.value().IsNil()) machine.node = NodeId(NewId());
    } else if (machine.cluster) {
      CommitIfFounder(machine);
    } else if (machine.admitted) {
      machine.cluster = machine.admitted;
    } else if (machine.founds) {
      has_founded_beside_writer_ = WritingClusters() > 0;
      machine.cluster = NewId();
      clusters_[*machine.cluster] = FirstState(*machine.cluster, MemberAt(at), kMinPartitionBits);
    } else if (machine.seed) {
      AskForAdmission(at);
    } else {
      Probe(&machine);
    }
  }

  void Probe(Machine* machine) {
    const Machine& other = machines_[machine->answers.size()];
    SeedAnswer& answer = machine->answers.emplace_back();
    if (Reaches(*machine, other) && other.cluster) {
      answer.kind = SeedKind::kInCluster;
    } else if (Reaches(*machine, other) && !other.seed && !other.founds) {
      answer = {.kind = SeedKind::kNoCluster, .process = *other.process};
    } else if (faults_.founds_on_silence) {
      answer = {.kind = SeedKind::kNoCluster, .process = NewId()};
    }
    if (machine->answers.size() < machines_.size()) return;
    const FormationStep step =
        NextFormationStep(*machine->process, std::exchange(machine->answers, {}));
    machine->founds = step.kind == StepKind::kFound;
    if (step.kind == StepKind::kJoin) machine->seed = step.seeds.front();
  }

  // The members of `cluster` that `from` reaches.
  std::set<NodeId> RunningIn(const Uuid& cluster, const Machine& from) const {
    std::set<NodeId> running;
    for (const Machine& other : machines_) {
      if (other.cluster == cluster && Reaches(from, other)) running.insert(other.node);
    }
    return running;
  }

  void AskForAdmission(std::size_t at) {
    Machine& machine = machines_[at];
    const Machine& seed = machines_[*std::exchange(machine.seed, std::nullopt)];
    if (!Reaches(machine, seed) || !seed.cluster) return;
    ClusterState& state = clusters_.at(*seed.cluster);
    if (!IsMember(state, MemberAt(at))) {
      const std::set<NodeId> running = RunningIn(*seed.cluster, seed);
      const std::vector<NodeId> voters = VotersOf(state);
      const auto votes = static_cast<std::size_t>(
          std::ranges::count_if(voters, [&](const NodeId& one) { return running.contains(one); }));
      StatusOr<ClusterState> next = WithJoining(state, MemberAt(at));
      if (2 * votes <= voters.size() || !next.ok()) return;
      state = *std::move(next);
    }
    machine.admitted = seed.cluster;
  }

  void CommitIfFounder(const Machine& machine) {
    ClusterState& state = clusters_.at(*machine.cluster);
    if (VotersOf(state) != std::vector{machine.node}) return;
    StatusOr<ClusterState> next =
        WithFirstPlan(state, machines_.size(), RunningIn(*machine.cluster, machine), NewId());
    if (next.ok()) state = *std::move(next);
  }

  const Faults faults_;
  Random random_;
  std::vector<Machine> machines_;
  std::map<Uuid, ClusterState> clusters_;
  bool has_founded_beside_writer_ = false;
};

constexpr std::uint64_t kFormingSeeds = 1000;
constexpr int kFormingSteps = 2000;

TEST(FormationTest, TwoClustersNeverAcceptWritesWhateverFails) {
  std::uint64_t formed = 0;
  for (std::uint64_t seed = 1; seed <= kFormingSeeds; ++seed) {
    FormingMachines machines(seed, {.loses_volumes = true});
    ASSERT_TRUE(machines.Run(kFormingSteps, true)) << "seed " << seed;
    formed += machines.WritingClusters();
  }
  EXPECT_GT(formed, kFormingSeeds / 20);
}

TEST(FormationTest, OneClusterFormsWhenCrashesAndSplitsEnd) {
  for (std::uint64_t seed = 1; seed <= kFormingSeeds; ++seed) {
    FormingMachines machines(seed, {});
    ASSERT_TRUE(machines.Run(static_cast<int>(seed % 200), true)) << "seed " << seed;
    ASSERT_TRUE(machines.Run(kFormingSteps / 4, false)) << "seed " << seed;
    ASSERT_EQ(machines.WritingClusters(), 1) << "seed " << seed;
  }
}

TEST(FormationTest, FoundingOnSilenceIsNoticed) {
  for (std::uint64_t seed = 1; seed <= kFormingSeeds; ++seed) {
    FormingMachines machines(seed, {.loses_volumes = true, .founds_on_silence = true});
    if (!machines.Run(kFormingSteps, true)) return;
  }
  FAIL() << "no seed had two clusters";
}

}  // namespace
}  // namespace carillon
