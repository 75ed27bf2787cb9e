#pragma once

#include "tools/postgres/node_sql.h"

// The callbacks of the foreign data wrapper that PostgreSQL's planner calls.
namespace carillon::postgres {

// The planner's data for one table of a query, stored in its RelOptInfo.
struct TablePlan {
  Oid table = InvalidOid;
  List* pushed = NIL;  // conditions that nodes check
  List* local = NIL;   // those that PostgreSQL checks
};

// Appends " FROM bucket WHERE ...". Returns whether there are conditions.
bool AppendFromWhere(NodeSql* sql, const TablePlan& plan);

void EstimateRows(PlannerInfo* root, RelOptInfo* relation, Oid table);
void AddScanPaths(PlannerInfo* root, RelOptInfo* relation, Oid table);
void AddGroupPaths(PlannerInfo* root, UpperRelationKind stage, RelOptInfo* input,
                   RelOptInfo* output, void* extra);
ForeignScan* MakeScan(PlannerInfo* root, RelOptInfo* relation, Oid table, ForeignPath* path,
                      List* targets, List* clauses, Plan* outer);
// Like MakeScan, for a path of AddGroupPaths, in which the nodes compute the GROUP BY.
ForeignScan* MakeGroupScan(RelOptInfo* relation, List* targets);

}  // namespace carillon::postgres
