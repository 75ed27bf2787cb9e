#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/process/log.h"
#include "base/time/clock.h"
#include "ring/report/problem.h"

namespace carillon {

// Decides what a node or a collector logs about its problems: the start of each, a rise of its
// severity, and its end. Pure. One owner at a time. Memory: one entry for each open problem.
class ProblemLog {
 public:
  // A problem has ended when it has been absent for so long.
  static constexpr Duration kProblemEndsAfter = std::chrono::seconds(30);

  struct Line {
    LogLevel level = LogLevel::kInfo;
    std::string text;
  };

  // Returns the log lines for what has changed since the last call.
  std::vector<Line> Observe(const ClusterProblems& problems, Instant now);

  // Whether the start of such a problem is logged, and its end is not.
  bool IsOpen(const ClusterProblem& problem) const {
    return problems_.contains({problem.kind.name(), problem.node});
  }

 private:
  // The problems of one kind on one node. Their texts contain figures that keep changing, so a text
  // does not identify a problem.
  struct OpenProblems {
    Instant began = {};
    Instant last_seen = {};
    Severity highest = Severity::kInfo;
    std::size_t most = 0;                 // at one time
    std::vector<std::string> texts = {};  // when they were last seen
  };
  using KindAndNode = std::pair<std::string, std::string>;

  std::map<KindAndNode, OpenProblems> problems_;
};

}  // namespace carillon
