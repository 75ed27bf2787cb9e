#pragma once

#include <string>
#include <vector>

#include "ring/changes/change_plan.h"

// A plan as JSON: what `carillon --format json ring plan` prints and /v1/ring/plan answers. Pure.
namespace carillon {

// A plan as a node made it. Members are those of `members`.
struct PlannedChange {
  std::string id;  // for Commit; empty: only a look
  std::vector<Member> members;
  ChangePlan plan;  // `targets` and `copies` are not filled in
};

// Partitions that a member gains and loses.
struct Turnover {
  std::size_t gained = 0;
  std::size_t lost = 0;
};
// By member.
std::vector<Turnover> TurnoversOf(const PlannedChange& planned);

std::string PlanJson(const PlannedChange& planned);

}  // namespace carillon
