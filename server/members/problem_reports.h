#pragma once

#include <string>
#include <vector>

#include "base/status.h"
#include "base/text/json_writer.h"
#include "ring/report/cluster_view.h"
#include "ring/report/problem.h"

namespace carillon {

// Writes a node's own problems as members of its status report. Pure.
void WriteReportedProblems(ClusterProblems problems, JsonWriter* json);

// The problems in the status reports (MemberReports::kNode) of all nodes except `view.viewer`, the
// node that took `view`. `reports` is in the order of `view.state->members`. A live node that has
// not responded is a problem too, because its health is unknown. Pure.
ClusterProblems ProblemsInReports(const ClusterView& view,
                                  const std::vector<StatusOr<std::string>>& reports);

}  // namespace carillon
