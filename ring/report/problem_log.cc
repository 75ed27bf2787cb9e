#include "ring/report/problem_log.h"

#include <algorithm>

#include "base/contains.h"
#include "base/text/units.h"

namespace carillon {
namespace {

LogLevel LogLevelOf(Severity severity) {
  switch (severity) {
    case Severity::kInfo:
      return LogLevel::kInfo;
    case Severity::kWarning:
      return LogLevel::kWarning;
    case Severity::kCritical:
      break;
  }
  return LogLevel::kError;
}

// "disk_full on node2".
std::string ProblemName(const std::string& kind, const std::string& node) {
  return node.empty() ? kind : fmt::format("{} on {}", kind, node);
}

}  // namespace

std::vector<ProblemLog::Line> ProblemLog::Observe(const ClusterProblems& problems, Instant now) {
  std::vector<Line> lines;
  std::map<KindAndNode, ClusterProblems> groups;
  for (const ClusterProblem& problem : problems) {
    groups[{problem.kind.name(), problem.node}].push_back(problem);
  }
  for (const auto& [key, group] : groups) {
    OpenProblems& open = problems_.try_emplace(key, OpenProblems{.began = now}).first->second;
    const bool has_grown = group.size() > open.most;
    std::vector<std::string> texts;
    for (const ClusterProblem& problem : group) {
      if (problem.severity > open.highest || (has_grown && !Contains(open.texts, problem.text))) {
        lines.push_back(
            {LogLevelOf(problem.severity),
             fmt::format("problem {}: {}", ProblemName(key.first, key.second), ToString(problem))});
      }
      open.highest = std::max(open.highest, problem.severity);
      texts.push_back(problem.text);
    }
    open.texts = std::move(texts);
    open.most = std::max(open.most, group.size());
    open.last_seen = now;
  }
  std::erase_if(problems_, [&](const auto& entry) {
    const auto& [key, open] = entry;
    if (now - open.last_seen < kProblemEndsAfter) return false;
    std::string text = fmt::format("problem {} has ended", ProblemName(key.first, key.second));
    const std::chrono::duration<double> lasted = open.last_seen - open.began;
    if (lasted.count() > 0) text += ", after " + FormatSeconds(lasted.count());
    lines.push_back({.text = std::move(text)});
    return true;
  });
  return lines;
}

}  // namespace carillon
