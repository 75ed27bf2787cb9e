#include "tools/postgres/scan_plan.h"

namespace carillon::postgres {

List* Pack(const ScanPlan& plan) {
  return list_make5(makeString(pstrdup(plan.sql)), makeInteger(static_cast<int>(plan.reading)),
                    makeInteger(plan.wanted), makeInteger(plan.has_conditions ? 1 : 0),
                    plan.columns);
}

ScanPlan Unpack(const List* packed) {
  return {.sql = strVal(list_nth(packed, 0)),
          .reading = static_cast<Reading>(intVal(list_nth(packed, 1))),
          .wanted = intVal(list_nth(packed, 2)),
          .has_conditions = intVal(list_nth(packed, 3)) != 0,
          .columns = static_cast<List*>(list_nth(packed, 4))};
}

}  // namespace carillon::postgres
