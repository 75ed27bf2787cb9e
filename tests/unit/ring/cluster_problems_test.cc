#include "ring/report/cluster_problems.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>

#include "base/model/problem_table.h"
#include "ring/report/member_problems.h"
#include "tests/unit/ring/ring_builder.h"

namespace carillon {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::MatchesRegex;

// A cluster of n10, n20, ... as n10 sees it. Its buckets are `events` and `rollups` (n_val 3, w 2).
struct Situation {
  explicit Situation(std::size_t members) : state(RingOf(members)) {
    for (const Member& member : state.members) view.health.push_back({.node = member.node});
    view.viewer = TestNode(10);
  }
  void Kill(std::size_t member) { view.health[member].health = Health::kDead; }
  void Report(const ClusterProblems& own) {
    reported.insert(reported.end(), own.begin(), own.end());
  }
  void FillDisk(std::size_t member) {
    Report(ProblemsOfDisks(state.members[member].name, {.is_full = true}));
  }

  ClusterProblems Problems() {
    view.state = std::make_shared<const ClusterState>(state);
    view.voters = VotersOf(state);
    return ProblemsOf(view, reported);
  }
  // "critical writes_fail events,rollups" for each.
  std::vector<std::string> Summary() {
    std::vector<std::string> lines;
    for (const ClusterProblem& problem : Problems()) {
      std::string line = fmt::format("{} {}", ToString(problem.severity), problem.kind.name());
      if (!problem.node.empty()) line += " of " + problem.node;
      for (std::size_t i = 0; i < problem.buckets.size(); ++i) {
        line += (i == 0 ? " " : ",") + problem.buckets[i];
      }
      lines.push_back(line);
    }
    return lines;
  }

  ClusterState state;
  ClusterView view;
  ClusterProblems reported;
};

struct Trouble {
  const char* what;
  std::size_t members;
  std::function<void(Situation&)> cause;
  std::vector<std::string> problems;
};

void ExpectProblems(const std::vector<Trouble>& troubles) {
  for (const Trouble& trouble : troubles) {
    Situation situation(trouble.members);
    trouble.cause(situation);
    EXPECT_EQ(situation.Summary(), trouble.problems) << trouble.what;
    for (const ClusterProblem& problem : situation.Problems()) {
      EXPECT_THAT(problem.next, MatchesRegex("(carillon|carillond|[a-z]+ctl) .+")) << trouble.what;
      EXPECT_THAT(problem.text, HasSubstr(problem.node)) << trouble.what;
    }
  }
}

TEST(ClusterProblemsTest, NamesWhatNodesThatAreDownCost) {
  ExpectProblems({
      {"nothing", 3, [](Situation&) {}, {}},
      {"a ring of one", 1, [](Situation&) {}, {}},
      {"a suspect still counts",
       3,
       [](Situation& s) { s.view.health[1].health = Health::kSuspect; },
       {"warning suspect of n20"}},
      {"requests to a node fail",
       3,
       [](Situation& s) { s.view.health[1].health = Health::kDegraded; },
       {"warning degraded of n20", "warning replicas_down"}},
      {"one of three",
       3,
       [](Situation& s) { s.Kill(2); },
       {"warning away of n30", "warning replicas_down"}},
      {"the only replica; a fallback takes its writes",
       3,
       [](Situation& s) {
         s.state.buckets["single"] = {.n_val = 1};
         s.Kill(2);
       },
       {"critical reads_fail single", "warning away of n30", "warning replicas_down single",
        "warning replicas_down events,rollups"}},
      {"w 3 needs all three, and w 1 needs all three to read",
       3,
       [](Situation& s) {
         s.state.buckets["all"] = {.n_val = 3, .w = 3};
         s.state.buckets["any"] = {.n_val = 3, .w = 1};
         s.Kill(2);
       },
       {"critical writes_fail all", "critical reads_fail any", "warning away of n30",
        "warning replicas_down"}},
      {"two of three",
       3,
       [](Situation& s) {
         s.Kill(1);
         s.Kill(2);
       },
       {"critical writes_fail events,rollups", "critical reads_fail events,rollups",
        "critical no_majority", "warning away of n20", "warning away of n30",
        "warning replicas_down"}},
      {"the rule before still counts while it settles",
       3,
       [](Situation& s) {
         s.state.settling = {.since = s.state.version, .before = {{"events", {3, 3}}}};
         s.Kill(2);
       },
       {"critical writes_fail events", "warning away of n30", "warning replicas_down"}},
  });
}

// They share no partition, but both may have been fallbacks of one commit.
TEST(ClusterProblemsTest, TwoNodesOfOneRackThatAreDownMakeReadsPartial) {
  Situation situation(6);
  situation.state = RingOf(6, 3, /*racks=*/3);
  situation.Kill(1);
  EXPECT_THAT(situation.Summary(), ElementsAre("warning away of n20", "warning replicas_down"));
  situation.Kill(4);
  EXPECT_THAT(situation.Summary(),
              ElementsAre("critical reads_partial events,rollups", "warning away of n20",
                          "warning away of n50", "warning replicas_down"));
}

TEST(ClusterProblemsTest, OnlyGossipThatArrivesSinceTheStartStopsANodeThatIsAlone) {
  for (const bool since_start : {false, true}) {
    const ClusterProblems problems =
        ProblemsOfSolitude(RingOf(1), "n10", {.hears_strangers = true, .since_start = since_start});
    ASSERT_EQ(problems.size(), 1U);
    EXPECT_EQ(problems[0].stops_node, since_start);
  }
}

TEST(ClusterProblemsTest, NamesWhatDisksCost) {
  const auto space = [](std::uint64_t free) {
    return DiskFacts{.directories = {{"/a", 900, 1000}, {"/b", free, 1000}}, .min_free = 0.05};
  };
  ExpectProblems({
      {"enough space", 3, [&](Situation& s) { s.Report(ProblemsOfDisks("n20", space(101))); }, {}},
      {"one of its disks is nearly full",
       3,
       [&](Situation& s) { s.Report(ProblemsOfDisks("n20", space(99))); },
       {"warning disk_low of n20"}},
      {"the only disk is full",
       1,
       [](Situation& s) { s.FillDisk(0); },
       {"critical disk_full of n10", "critical writes_fail events,rollups"}},
      {"one of three is full",
       3,
       [](Situation& s) { s.FillDisk(1); },
       {"critical disk_full of n20"}},
      {"one is full, and one has failed",
       3,
       [](Situation& s) {
         s.FillDisk(1);
         s.Report(ProblemsOfDisks("n30", {.has_failed = true, .trouble = "I/O error"}));
       },
       {"critical disk_full of n20", "critical disk_failed of n30",
        "critical writes_fail events,rollups"}},
      {"of five nodes, fallbacks take the writes of three",
       5,
       [](Situation& s) {
         for (std::size_t member = 0; member < 3; ++member) s.FillDisk(member);
       },
       {"critical disk_full of n10", "critical disk_full of n20", "critical disk_full of n30"}},
      {"a file cannot be opened",
       3,
       [](Situation& s) { s.Report(ProblemsOfDisks("n20", {.trouble = "permission denied"})); },
       {"critical file_unreadable of n20"}},
  });
}

TEST(ClusterProblemsTest, NamesDataThatIsLostOrDamaged) {
  const auto lose = [](Situation& s) {
    s.Report(ProblemsOfLosses(
        s.state, "n10",
        {.what = {"segment 7 is missing"}, .buckets = {"events"}, .directories = {"/a"}}));
  };
  const auto damage = [](bool has_lasted) {
    return [has_lasted](Situation& s) {
      s.Report(ProblemsOfDamage(
          s.state, "n10",
          {.buckets = {{"events", {.records = 2, .seconds = {}}}}, .has_lasted = has_lasted}));
    };
  };
  ExpectProblems({
      {"lost, with other copies", 3, lose, {"warning data_lost of n10 events"}},
      {"lost, alone", 1, lose, {"critical data_lost of n10 events"}},
      {"lost, with w 1",
       3,
       [&](Situation& s) {
         s.state.buckets["events"].w = 1;
         lose(s);
       },
       {"critical data_lost of n10 events"}},
      {"damaged, with other copies", 3, damage(false), {"warning damaged of n10 events"}},
      {"damaged, and not repaired", 3, damage(true), {"critical damaged of n10 events"}},
      {"damaged, alone", 1, damage(false), {"critical damaged of n10 events"}},
      {"damaged, and not examined yet",
       1,
       [](Situation& s) { s.Report(ProblemsOfDamage(s.state, "n10", {.is_unexamined = true})); },
       {"warning damaged of n10"}},
  });
}

TEST(ClusterProblemsTest, NamesTheOtherReasonsForRefusals) {
  const auto alone = [](const SolitudeFacts& facts) {
    return [facts](Situation& s) { s.Report(ProblemsOfSolitude(s.state, "n10", facts)); };
  };
  ExpectProblems({
      {"a quota",
       3,
       [](Situation& s) { s.Report(ProblemsOfQuotas("n20", {"events"})); },
       {"warning over_quota of n20 events"}},
      {"a closed bucket",
       3,
       [](Situation& s) { s.state.buckets["events"].max_chunk_bytes = 0; },
       {"warning bucket_closed events"}},
      {"a clock",
       3,
       [](Situation& s) { s.view.clock = "its clock is 2 days behind"; },
       {"warning clock of n10"}},
      {"a copied directory",
       3,
       [](Situation& s) { s.view.refusal = "it is an old copy"; },
       {"critical refused of n10"}},
      {"two processes",
       3,
       [](Situation& s) { s.view.health[1].duplicate = std::chrono::seconds(12); },
       {"warning duplicate of n20"}},
      {"an old copy at the node's address",
       3,
       [](Situation& s) {
         s.view.health[1].duplicate = std::chrono::seconds(1);
         s.view.health[1].duplicate_address = s.state.members[1].address;
       },
       {"warning duplicate of n20"}},
      {"an old copy that reports its refusal",
       3,
       [](Situation& s) {
         s.view.health[1].duplicate = std::chrono::seconds(1);
         s.Report({{.kind = KnownKind("refused"),
                    .node = "n20",
                    .text = "n20 reports: it is an old copy",
                    .next = "carillon ring members"}});
       },
       {"critical refused of n20"}},
      {"an old copy of a dead node",
       3,
       [](Situation& s) {
         s.view.health[1].duplicate = std::chrono::seconds(1);
         s.Kill(1);
       },
       {"warning away of n20", "warning replicas_down"}},
      {"two states",
       3,
       [](Situation& s) { s.view.frozen = "two states of version 4"; },
       {"critical frozen"}},
      {"too few nodes", 2, [](Situation&) {}, {"warning few_homes events,rollups"}},
      {"moves",
       3,
       [](Situation& s) {
         s.state.placement[0].target = {2, 1, 0};
       },
       {"info moves"}},
      {"a join that was ignored", 1, alone({.ignored_join = "h:1"}), {"warning alone of n10"}},
      {"an emptied directory", 1, alone({.hears_strangers = true}), {"critical alone of n10"}},
      {"a join that was followed", 3, alone({.ignored_join = "h:1", .hears_strangers = true}), {}},
  });
}

TEST(ClusterProblemsTest, ShowsOnceWhatSeveralMembersReport) {
  Situation situation(3);
  situation.view.clock = "its clock is 2 days behind";
  situation.Report(situation.Problems());
  const ClusterProblem backup{
      .kind = KnownKind("copy_behind"), .text = "it is behind", .next = "carillon x"};
  situation.Report({backup, backup});
  EXPECT_THAT(situation.Summary(), ElementsAre("warning clock of n10", "warning copy_behind"));
}

TEST(ClusterProblemsTest, ANodeThatHasLeftReportsOnlyItsOwnProblem) {
  Situation cluster(3);
  cluster.view.viewer = {};
  cluster.view.refusal = "it has left";
  for (std::size_t member = 0; member < 3; ++member) cluster.Kill(member);
  EXPECT_THAT(cluster.Problems(), ElementsAre(testing::Field(&ClusterProblem::kind, "refused")));
}

TEST(ClusterProblemsTest, PrintsOneLineForEachProblem) {
  ClusterProblem problem{
      .kind = ReceivedKind("a"), .buckets = {"b"}, .text = "it said\n\033[2J", .next = "help"};
  EXPECT_EQ(ProblemLines({problem}), "warning: it said  [2J (bucket b); next: help\n");
  problem.buckets.resize(11, "c");
  EXPECT_THAT(ToString(problem), HasSubstr("(buckets b, c, c, c, c, c, c, c, and 3 more)"));
  EXPECT_THAT(ProblemLines({}), IsEmpty());
}

TEST(ClusterProblemsTest, AKnownCauseReplacesTheCountOfFailures) {
  const std::vector<LastingFailure> failures = {{.buckets = {"events"},
                                                 .length = std::chrono::seconds(31),
                                                 .failures = 3,
                                                 .attempts = 4,
                                                 .error = "odd"}};
  Situation situation(3);
  situation.Report(ProblemsOfFailures("n20", failures));
  EXPECT_THAT(
      ToString(situation.Problems().at(0)),
      HasSubstr(
          "writes to n20 have failed for 31.0 s, 3 of 4; the last error: odd (bucket events)"));
  situation.FillDisk(0);
  EXPECT_THAT(situation.Summary(), testing::Contains("critical writes_fail of n20 events"));
  situation.FillDisk(1);
  EXPECT_THAT(situation.Summary(), testing::Not(testing::Contains(HasSubstr("writes_fail of"))));
}

TEST(ClusterProblemsTest, NamesAddressesThatOtherMachinesCannotUse) {
  const auto advice = [](const std::vector<std::string>& addresses) {
    Situation situation(addresses.size());
    for (std::size_t i = 0; i < addresses.size(); ++i)
      situation.state.members[i].address = addresses[i];
    EXPECT_TRUE(IsClusterWell(ProblemsOfAddresses(situation.state)));
    return ProblemLines(ProblemsOfAddresses(situation.state));
  };
  EXPECT_EQ(advice({"0.0.0.0:1"}), "");
  EXPECT_EQ(advice({"127.0.0.1:1", "127.0.0.1:2"}), "");
  EXPECT_THAT(advice({"[::]:1", "10.0.0.2:1"}), HasSubstr("set `advertise`"));
  EXPECT_THAT(advice({"10.0.0.1:1", "127.0.0.1:1"}), HasSubstr("n20 has the loopback address"));
}

}  // namespace
}  // namespace carillon
