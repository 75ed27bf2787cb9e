#pragma once

#include <string>
#include <vector>

#include "ring/report/plan_json.h"

// What `ring plan` says: every move, what each member gains and loses, the cost, the risks. Pure.
namespace carillon {

// "0-3 7 9-10". Requires: ascending.
std::string FormatPartitions(const std::vector<PartitionId>& partitions);

std::string ChangesText(const PlannedChange& planned);
// ChangesText, and how to commit the plan.
std::string PlanText(const PlannedChange& planned);

}  // namespace carillon
