#include "collector/own_problems.h"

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
  problem_.reset();
  if (files_.is_stuck()) problem_ = ProblemOfFiles(backlog.over_quota_bytes);
  if (spool_.is_stuck()) problem_ = ProblemOfSpool(spool);
}

std::optional<ClusterProblem> BacklogProblem::Current() const {
  const std::lock_guard lock(mutex_);
  return problem_;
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
