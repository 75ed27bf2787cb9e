#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "ring/report/cluster_view.h"
#include "ring/report/problem_log.h"

namespace carillon {

// Decides what a node logs about its cluster: members that come and go, changes of their health,
// each commit of a plan and its end, and the start and end of each problem. It compares each view
// with the views before, so a lasting condition is logged once. Too few replicas are not logged
// while the change that adds them is staged or running.
//
// Pure. One owner at a time. Memory: one entry for each member and for each open problem.
class ClusterLog {
 public:
  // Limits the log lines about one node's health. After a burst of kHealthBurst lines, one line is
  // logged in each kHealthInterval, with the node's current health and the number of changes.
  static constexpr int kHealthBurst = 6;
  static constexpr Duration kHealthInterval = std::chrono::minutes(1);

  using Line = ProblemLog::Line;
  using Lines = std::vector<Line>;

  // Takes `state` as the starting point for comparisons, and assumes that all its nodes are alive
  // and that the cluster has no problem.
  explicit ClusterLog(const ClusterState& state);

  // Returns the log lines for what has changed since the last call. Commits of ring plans are found
  // in `view.history`. A plan that is missing there is logged only if its partitions still move.
  Lines Observe(const ClusterView& view, const ClusterProblems& problems, Instant now);

 private:
  struct KnownMember {
    std::string name;
    Health health = Health::kAlive;
    int changes = 0;          // of `health`, since the last line
    Instant paid_until = {};  // rate limit: each logged line adds kHealthInterval
  };

  void ObserveMembers(const ClusterView& view, Instant now, Lines* lines);
  void ObserveCommits(const ClusterView& view, Instant now, Lines* lines);

  std::map<NodeId, KnownMember> members_;
  bool is_outside_ = false;  // this node is not in the cluster
  StateVersion version_;
  std::optional<Instant> change_began_;  // nullopt: no change of the ring is under way
  ProblemLog problems_;
};

}  // namespace carillon
