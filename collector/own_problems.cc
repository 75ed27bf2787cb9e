#include "collector/own_problems.h"

#include <filesystem>
#include <map>
#include <utility>

#include "base/model/problem_table.h"
#include "ring/report/member_problems.h"

namespace carillon {

Status CheckSpoolExists(const std::string& spool) {
  std::error_code error;
  if (std::filesystem::exists(spool + "/intake", error) || error) return OkStatus();
  return Unavailable("the spool {} was removed or unmounted", spool);
}

std::string WriteErrorText(const Status& error) {
  return fmt::format("the spool cannot be written: {}", Message(error));
}

ClusterProblems ProblemsOfIntake(std::vector<LastingFailure> failures, const Status& write_error) {
  if (write_error.ok()) return ProblemsOfFailures("", failures);
  std::erase_if(failures, [](const auto& one) { return one.traffic == Traffic::kWrites; });
  ClusterProblems problems = ProblemsOfFailures("", failures);
  const bool is_full = write_error.code() == StatusCode::kResourceExhausted;
  problems.push_back({.kind = is_full ? KnownKind("disk_full") : KnownKind("disk_failed"),
                      .text = WriteErrorText(write_error),
                      .next = is_full ? "free space on the disk of its spool"
                                      : "journalctl -u carillon-collector, on its machine"});
  return problems;
}

std::vector<MetricSample> SamplesOfProblems(const ClusterProblems& problems) {
  std::map<std::pair<std::string, std::string>, double> counts;
  for (const ClusterProblem& problem : problems) {
    ++counts[{problem.kind.name(), std::string(ToString(problem.severity))}];
  }
  std::vector<MetricSample> samples;
  samples.reserve(counts.size());
  for (const auto& [key, count] : counts) {
    samples.push_back({.labels = {{"kind", key.first}, {"severity", key.second}}, .value = count});
  }
  return samples;
}

}  // namespace carillon
