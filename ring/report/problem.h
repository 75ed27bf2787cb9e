#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

// One entry of the list that `ring status`, `top`, /readyz, the dashboard, and the metrics show.
// docs/operating/MONITORING.md lists the kinds. Plain data.
namespace carillon {

enum class Severity : std::uint8_t {
  kInfo,      // the cluster resolves it without help
  kWarning,   // redundancy is reduced, or something will fail unless an admin acts
  kCritical,  // reads or writes fail now, or their results are partial
};
// "info", "warning", "critical".
std::string_view ToString(Severity severity);
// Parses "info", "warning", or "critical". An unknown word, which a later version may send, gives
// the severity of a warning.
Severity SeverityNamed(std::string_view word);

struct ClusterProblem {
  std::string kind;  // "disk_full": one of a fixed set, since it is the label of a metric
  Severity severity = Severity::kWarning;
  std::string node = {};                  // the member's name; empty: it concerns no single one
  std::vector<std::string> buckets = {};  // those affected; empty: none in particular
  std::string text;                       // one sentence, without a full stop; it names `node`
  std::string next;                       // the command that helps, or that shows more
  bool stops_node = false;                // `node` cannot serve, so its /readyz returns 503
  friend bool operator==(const ClusterProblem&, const ClusterProblem&) = default;
};
using ClusterProblems = std::vector<ClusterProblem>;

// "TEXT (buckets a, b); next: COMMAND".
std::string ToString(const ClusterProblem& problem);
// One line for each problem: "SEVERITY: TEXT (buckets a, b); next: COMMAND".
std::string ProblemLines(const ClusterProblems& problems);

// A callback that returns the current problems of one component of the node called `node`. It is
// called for each status request, on the threads that serve requests, and on several at once. So it
// must not block: it returns what the component already knows.
using ProblemSource = std::function<ClusterProblems(const std::string& node)>;

}  // namespace carillon
