#include "ring/report/problem.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <span>

#include "base/model/warning_kind.h"

namespace carillon {

std::string_view ToString(Severity severity) {
  switch (severity) {
    case Severity::kInfo:
      return "info";
    case Severity::kWarning:
      return "warning";
    case Severity::kCritical:
      return "critical";
  }
  return "?";
}

Severity SeverityNamed(std::string_view word) {
  if (word == ToString(Severity::kInfo)) return Severity::kInfo;
  return word == ToString(Severity::kCritical) ? Severity::kCritical : Severity::kWarning;
}

HealthVerdict VerdictOf(const ClusterProblems& problems) {
  HealthVerdict worst = HealthVerdict::kAllWell;
  for (const ClusterProblem& problem : problems) {
    if (problem.kind == "clock" && IsSmallClockError(problem.text)) continue;
    worst = std::max(worst, problem.kind.verdict());
  }
  return worst;
}

bool IsClusterWell(const ClusterProblems& problems) {
  return VerdictOf(problems) != HealthVerdict::kUnhealthy;
}

std::string TextWithBuckets(const ClusterProblem& problem) {
  constexpr std::size_t kMaxNamed = 8;
  const std::size_t all = problem.buckets.size();
  if (all == 0) return problem.text;
  const std::span named(problem.buckets.data(), std::min(all, kMaxNamed));
  return fmt::format("{} ({} {}{})", problem.text, all == 1 ? "bucket" : "buckets",
                     fmt::join(named, ", "),
                     all > kMaxNamed ? fmt::format(", and {} more", all - kMaxNamed) : "");
}

std::string ToString(const ClusterProblem& problem) {
  return fmt::format("{}; next: {}", TextWithBuckets(problem), problem.next);
}

std::string ProblemLines(const ClusterProblems& problems) {
  std::string lines;
  for (const ClusterProblem& problem : problems) {
    std::string text = ToString(problem);  // it may quote what another program has sent
    std::ranges::replace_if(
        text, [](unsigned char c) { return c < ' '; }, ' ');
    lines += fmt::format("{}: {}\n", ToString(problem.severity), text);
  }
  return lines;
}

}  // namespace carillon
