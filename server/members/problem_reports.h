#pragma once

#include <string>
#include <vector>

#include "base/status.h"
#include "ring/report/cluster_view.h"
#include "ring/report/problem.h"

namespace carillon {

// The problems in the reports (MemberReports::kNode) of all members but the viewer, which are in
// the order of the view. Of version 0.2, those that its fields about the disks show. A member that
// is alive and has not answered is a problem, too: nobody knows whether it is well. Pure.
ClusterProblems ProblemsInReports(const ClusterView& view,
                                  const std::vector<StatusOr<std::string>>& reports);

}  // namespace carillon
