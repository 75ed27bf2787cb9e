#pragma once

#include "tools/postgres/rows/pages.h"

#include "tools/postgres/pg.h"

// What the planner tells the executor of a scan.
namespace carillon::postgres {

struct ScanPlan {
  const char* sql = nullptr;
  Reading reading = Reading::kGroups;
  int wanted = 0;  // rows that are enough, if it is known; else 0
  bool has_conditions = false;
  List* columns = NIL;  // integers: of rows, columns of the table; of groups, their Shape
};

List* Pack(const ScanPlan& plan);
ScanPlan Unpack(const List* packed);

}  // namespace carillon::postgres
