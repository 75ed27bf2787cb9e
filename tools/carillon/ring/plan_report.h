#pragma once

#include <string>
#include <vector>

#include "ring/report/plan_json.h"

// What `ring plan` says: every move, what each member gains and loses, the cost, the risks. Pure.
namespace carillon {

// "0-3 7 9-10". Requires: ascending.
std::string FormatPartitions(const std::vector<PartitionId>& partitions);

// A terminal gets the words of the manual; a pipe gets those of earlier releases.
std::string PlanText(const PlannedChange& planned, bool for_terminal = false);

}  // namespace carillon
