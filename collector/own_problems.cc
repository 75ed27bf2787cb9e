#include "collector/own_problems.h"

#include <algorithm>
#include <filesystem>
#include <map>
#include <utility>

#include "base/model/problem_table.h"
#include "base/text/controls.h"
#include "base/text/units.h"
#include "ring/report/member_problems.h"

namespace carillon {
namespace {

ClusterProblem ProblemOfSpool(const PipelineStats& spool) {
  constexpr std::size_t kMaxCauseBytes = 300;  // a report has a limited size
  const Status& failure = spool.recent_failure;
  std::string cause = failure.ok() ? "they are sent more slowly than they arrive"
                                   : EscapeControls(ToString(failure));
  if (cause.size() > kMaxCauseBytes) cause = cause.substr(0, cause.rfind(' ', kMaxCauseBytes));
  const bool lacks_room = failure.code() == StatusCode::kResourceExhausted;
  return {.kind = KnownKind("backlog"),
          .text = fmt::format("events have waited in the spool for {}, and the backlog does not "
                              "shrink: {}",
                              FormatSeconds(std::chrono::duration<double>(spool.oldest).count()),
                              cause),
          .next = lacks_room ? "add space, or raise the quota or limit that the message names"
                             : "fix the nodes' problems, if any; else check the bandwidth, the "
                               "MTU, and the firewalls on its path to each node"};
}

ClusterProblem ProblemOfCrowding(const std::vector<RefusedTenant>& tenants) {
  constexpr std::size_t kMaxNamed = 5;
  std::string names;
  for (std::size_t i = 0; i < std::min(tenants.size(), kMaxNamed); ++i) {
    names += fmt::format("{}{} ({})", i == 0 ? "" : ", ", EscapeControls(tenants[i].name),
                         FormatBytes(tenants[i].held.bytes));
  }
  if (tenants.size() > kMaxNamed) names += fmt::format(", and {} more", tenants.size() - kMaxNamed);
  return {
      .kind = KnownKind("backlog"),
      .text = fmt::format("the spool is nearly full, and refuses the {} it: {}",
                          tenants.size() == 1 ? "tenant that fills" : "tenants that fill", names),
      .next =
          "raise the quota of the tenant's bucket, or fix the nodes' problems; else raise "
          "spool_mib"};
}

ClusterProblem ProblemOfFiles(std::uint64_t bytes) {
  return {.kind = KnownKind("backlog"),
          .text = fmt::format("{} of its files are unread, and the backlog does not shrink: the "
                              "tenant is over its quota",
                              FormatBytes(bytes)),
          .next = "raise the tenant's quota"};
}

}  // namespace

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

void BacklogProblem::Sample(const Backlog& backlog, Instant now) {
  const PipelineStats& spool = backlog.spool;
  // Refused chunks are the advice `collector_refused`, and end as dead letters.
  const bool is_judged = backlog.unheard < kCutOffAfter && spool.refusal.ok();
  const std::lock_guard lock(mutex_);
  spool_.Sample(is_judged ? spool.overdue : 0, now);
  files_.Sample(backlog.over_quota_bytes, now);
  problems_.clear();
  if (!spool.crowding.empty()) problems_.push_back(ProblemOfCrowding(spool.crowding));
  if (spool_.is_stuck()) {
    problems_.push_back(ProblemOfSpool(spool));
  } else if (files_.is_stuck()) {
    problems_.push_back(ProblemOfFiles(backlog.over_quota_bytes));
  }
}

ClusterProblems BacklogProblem::Current() const {
  const std::lock_guard lock(mutex_);
  return problems_;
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
