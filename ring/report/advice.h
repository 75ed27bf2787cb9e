#pragma once

#include <algorithm>
#include <string>

#include "ring/report/problem.h"

// Distinguishes problems that are only advice from those that make a cluster unhealthy. Pure.
namespace carillon {

// All clock problems have the same `kind`. This substring of the text identifies a clock error that
// is small enough to be harmless.
inline constexpr char kSmallClockErrorMark[] = "differ as much";

// Whether a problem is only advice on the setup: gossip has no key, or a clock error is small
// enough for the nodes to compensate. No restart or repair ends such a problem, so a script must
// not wait for its end.
inline bool IsAdvice(const ClusterProblem& problem) {
  if (problem.kind == "follower_missed") return true;  // nothing brings expired events back
  return problem.kind == "gossip_key" ||
         (problem.kind == "clock" && problem.text.find(kSmallClockErrorMark) != std::string::npos);
}

inline bool IsClusterWell(const ClusterProblems& problems) {
  return std::ranges::all_of(problems, IsAdvice);
}

}  // namespace carillon
