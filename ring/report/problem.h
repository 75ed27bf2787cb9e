#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "base/model/problem_kind.h"

// One entry of the list that `ring status`, `top`, /readyz, the dashboard, and the metrics show.
// base/model/problem_table.h lists the kinds. Plain data.
namespace carillon {

// "info", "warning", "critical".
std::string_view ToString(Severity severity);
// Parses "info", "warning", or "critical". An unknown word, which a later version may send, gives
// the severity of a warning.
Severity SeverityNamed(std::string_view word);

struct ClusterProblem {
  ProblemKind kind;
  Severity severity = kind.severity();
  std::string node = {};                  // the member's name; empty: it concerns no single one
  std::vector<std::string> buckets = {};  // those affected; empty: none in particular
  std::string text;                       // one sentence, without a full stop; it names `node`
  std::string next;                       // the command that helps, or that shows more
  bool stops_node = false;                // `node` cannot serve, so its /readyz returns 503
  friend bool operator==(const ClusterProblem&, const ClusterProblem&) = default;
};
using ClusterProblems = std::vector<ClusterProblem>;

// The worst verdict of the problems' kinds. A clock error that the nodes compensate is only advice.
HealthVerdict VerdictOf(const ClusterProblems& problems);
// Whether all problems are only advice.
bool IsClusterWell(const ClusterProblems& problems);

// "TEXT (buckets a, b)".
std::string TextWithBuckets(const ClusterProblem& problem);
// "TEXT (buckets a, b); next: COMMAND".
std::string ToString(const ClusterProblem& problem);
// One line for each problem: "SEVERITY: TEXT (buckets a, b); next: COMMAND".
std::string ProblemLines(const ClusterProblems& problems);

// A callback that returns the current problems of one component of the node called `node`. It is
// called for each status request, on the threads that serve requests, and on several at once. So it
// must not block: it returns what the component already knows.
using ProblemSource = std::function<ClusterProblems(const std::string& node)>;

}  // namespace carillon
