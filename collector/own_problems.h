#pragma once

#include <string>
#include <vector>

#include "base/model/lasting_failure.h"
#include "base/status.h"
#include "collector/edge/collector_metrics.h"
#include "ring/report/problem.h"

// How a collector reports that it fails its clients.
namespace carillon {

// UNAVAILABLE: the spool was removed or unmounted. Writes to its open files would still succeed,
// and acknowledge events that the next start cannot find.
Status CheckSpoolExists(const std::string& spool);

// Why the collector is not ready. `error`: PipelineStats::write_error.
std::string WriteErrorText(const Status& error);

// The requests and connections that keep failing. A `write_error` takes the place of the requests.
ClusterProblems ProblemsOfIntake(std::vector<LastingFailure> failures, const Status& write_error);

// The number of problems of each kind and severity.
std::vector<MetricSample> SamplesOfProblems(const ClusterProblems& problems);

}  // namespace carillon
