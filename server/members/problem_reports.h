#pragma once

#include <string>
#include <vector>

#include "base/status.h"
#include "ring/report/cluster_view.h"
#include "ring/report/problem.h"

namespace carillon {

// The problems in the status reports (MemberReports::kNode) of all nodes except `view.viewer`, the
// node that took `view`. `reports` is in the order of `view.state->members`. A live node that has
// not responded is a problem too, because its health is unknown. Pure.
ClusterProblems ProblemsInReports(const ClusterView& view,
                                  const std::vector<StatusOr<std::string>>& reports);

}  // namespace carillon
