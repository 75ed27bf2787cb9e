#pragma once

#include <mutex>
#include <string>
#include <vector>

#include "base/model/lasting_failure.h"
#include "base/status.h"
#include "collector/backlog_watch.h"
#include "collector/edge/collector_metrics.h"
#include "collector/pipeline/pipeline.h"
#include "ring/report/problem.h"

// How a collector reports that it fails its clients, or does not pass their events on.
namespace carillon {

// UNAVAILABLE: the spool was removed or unmounted. Writes to its open files would still succeed,
// and acknowledge events that the next start cannot find.
Status CheckSpoolExists(const std::string& spool);

// Why the collector is not ready. `error`: PipelineStats::write_error.
std::string WriteErrorText(const Status& error);

// The requests and connections that keep failing. A `write_error` takes the place of the requests.
ClusterProblems ProblemsOfIntake(std::vector<LastingFailure> failures, const Status& write_error);

// The problem that a collector or an agent does not pass its events on, or refuses a tenant whose
// events fill the spool. Threads: any, at once.
class BacklogProblem {
 public:
  // A process whose reports have not arrived for so long is named by the cluster as silent. Its
  // backlog is judged anew when it is back, so the end of an outage raises no alarm.
  static constexpr Duration kCutOffAfter = std::chrono::seconds(15);

  struct Backlog {
    const PipelineStats& spool;
    Duration unheard{0};                 // since a report arrived; 0 if the process sends none
    std::uint64_t over_quota_bytes = 0;  // Agent::OverQuotaBytes
  };
  // Call it about once a second.
  void Sample(const Backlog& backlog, Instant now);
  ClusterProblems Current() const;

 private:
  mutable std::mutex mutex_;  // guards what follows
  BacklogWatch spool_;
  BacklogWatch files_;
  ClusterProblems problems_;
};

// The number of problems of each kind and severity.
std::vector<MetricSample> SamplesOfProblems(const ClusterProblems& problems);

}  // namespace carillon
