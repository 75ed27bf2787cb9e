#pragma once

#include <string>
#include <vector>

#include "ring/changes/change_plan.h"

// A plan as JSON, the output of `carillon --format json ring plan` and of /v1/ring/plan. Pure.
namespace carillon {

// A plan that a node has computed. Its member indexes refer to `members`.
struct PlannedChange {
  std::string id;  // for Commit; empty: the plan is only a preview
  std::vector<Member> members;
  ChangePlan plan;  // `targets` and `copies` are not filled in
};

// Partitions that a member gains and loses.
struct Turnover {
  std::size_t gained = 0;
  std::size_t lost = 0;
};
// The partitions that each member gains and loses, by member index.
std::vector<Turnover> TurnoversOf(const PlannedChange& planned);

std::string PlanJson(const PlannedChange& planned);

}  // namespace carillon
