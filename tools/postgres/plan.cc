#include "tools/postgres/scan_plan.h"  // with headers of C++, which come first

#include "tools/postgres/columns.h"
#include "tools/postgres/options.h"
#include "tools/postgres/plan.h"
#include "tools/postgres/settings.h"
#include "tools/postgres/versions.h"

namespace carillon::postgres {
namespace {

// Nothing is known of the events. What matters is that less is cheaper.
constexpr double kRowsOfTable = 1e6;
constexpr Cost kCostOfRequest = 10;
constexpr Cost kCostOfRow = 0.02;

void AddScanPath(PlannerInfo* root, RelOptInfo* relation, List* keys) {
  const PathEstimate estimate = {.rows = relation->rows,
                                 .startup = kCostOfRequest,
                                 .total = kCostOfRequest + relation->rows * kCostOfRow};
  add_path(relation, NewScanPath(root, relation, estimate, keys));
}

// The path of ORDER BY time DESC, which nodes answer from the end.
void AddNewestFirst(PlannerInfo* root, RelOptInfo* relation, Oid table) {
  if (root->query_pathkeys == NIL || !PushesDown()) return;
  auto* key = static_cast<PathKey*>(linitial(root->query_pathkeys));
  if (!IsDescending(key) || key->pk_eclass->ec_has_volatile) return;
  ListCell* cell = nullptr;
  foreach (cell, key->pk_eclass->ec_members) {
    const auto* member = static_cast<EquivalenceMember*>(lfirst(cell));
    if (!IsA(member->em_expr, Var)) continue;
    const auto* var = reinterpret_cast<const Var*>(member->em_expr);
    if (var->varno != static_cast<int>(relation->relid) || !IsTime(table, var->varattno)) continue;
    AddScanPath(root, relation, list_make1(key));
    return;
  }
}

// The columns that are read: those that rise from here, and those that conditions look at.
List* ColumnsOf(const RelOptInfo* relation, const TablePlan& plan) {
  Bitmapset* wanted = nullptr;
  pull_varattnos(reinterpret_cast<Node*>(relation->reltarget->exprs), relation->relid, &wanted);
  ListCell* cell = nullptr;
  foreach (cell, plan.local) {
    const auto* condition = static_cast<RestrictInfo*>(lfirst(cell));
    pull_varattnos(reinterpret_cast<Node*>(condition->clause), relation->relid, &wanted);
  }
  const bool wants_all = bms_is_member(0 - FirstLowInvalidHeapAttributeNumber, wanted);
  Relation opened = table_open(plan.table, NoLock);
  List* columns = NIL;
  for (int number = 1; number <= RelationGetDescr(opened)->natts; ++number) {
    const bool is_dropped = TupleDescAttr(RelationGetDescr(opened), number - 1)->attisdropped;
    if (!is_dropped &&
        (wants_all || bms_is_member(number - FirstLowInvalidHeapAttributeNumber, wanted))) {
      columns = lappend_int(columns, number);
    }
  }
  table_close(opened, NoLock);
  return columns;
}

// So many rows are enough; 0: it is not known.
int RowsWanted(const PlannerInfo* root, const TablePlan& plan, bool is_sorted) {
  constexpr double kMost = 1e9;
  const bool is_alone = bms_membership(root->all_baserels) == BMS_SINGLETON;
  const bool keeps_order =
      is_sorted ? list_length(root->query_pathkeys) == 1 : root->query_pathkeys == NIL;
  const bool is_known = root->limit_tuples >= 1 && root->limit_tuples < kMost && is_alone &&
                        keeps_order && plan.local == NIL;
  return is_known ? static_cast<int>(root->limit_tuples) : 0;
}

}  // namespace

bool AppendFromWhere(NodeSql* sql, const TablePlan& plan) {
  const TableOptions options = OptionsOfTable(plan.table);
  const char* const name = options.view == nullptr ? options.bucket : options.view;
  // Any name but `events` could also be that of an event type.
  appendStringInfo(&sql->text, " FROM %s%s", strcmp(name, "events") == 0 ? "" : "bucket.",
                   quote_identifier(name));
  if (strcmp(name, "event") == 0) appendStringInfoString(&sql->text, " AS events");  // a column
  const char* word = " WHERE ";
  if (options.type != nullptr) {
    sql->parameters =
        lappend(sql->parameters, makeConst(TEXTOID, -1, DEFAULT_COLLATION_OID, -1,
                                           CStringGetTextDatum(options.type), false, false));
    appendStringInfo(&sql->text, "%stype = $%d", word, list_length(sql->parameters));
    word = " AND ";
  }
  ListCell* cell = nullptr;
  foreach (cell, plan.pushed) {
    appendStringInfoString(&sql->text, word);
    word = " AND ";
    if (!AppendExpression(sql, static_cast<RestrictInfo*>(lfirst(cell))->clause)) {
      elog(ERROR, "carillon: cannot translate a pushed-down condition");
    }
  }
  return options.type != nullptr || plan.pushed != NIL;
}

void EstimateRows(PlannerInfo* root, RelOptInfo* relation, Oid table) {
  auto* plan = static_cast<TablePlan*>(palloc0(sizeof(TablePlan)));
  plan->table = table;
  relation->fdw_private = plan;
  NodeSql sql = NewNodeSql(relation->relid, table);
  ListCell* cell = nullptr;
  foreach (cell, relation->baserestrictinfo) {
    auto* condition = static_cast<RestrictInfo*>(lfirst(cell));
    if (condition->pseudoconstant) continue;  // PostgreSQL asks once
    const bool is_pushed = PushesDown() && AppendExpression(&sql, condition->clause);
    List** to = is_pushed ? &plan->pushed : &plan->local;
    *to = lappend(*to, condition);
  }
  relation->tuples = kRowsOfTable;
  relation->rows =
      clamp_row_est(kRowsOfTable * clauselist_selectivity(root, relation->baserestrictinfo, 0,
                                                          JOIN_INNER, nullptr));
}

void AddScanPaths(PlannerInfo* root, RelOptInfo* relation, Oid table) {
  AddScanPath(root, relation, NIL);
  AddNewestFirst(root, relation, table);
}

ForeignScan* MakeScan(PlannerInfo* root, RelOptInfo* relation, Oid table, ForeignPath* path,
                      List* targets, List* clauses, Plan* outer) {
  if (!IS_SIMPLE_REL(relation)) return MakeGroupScan(relation, targets);
  const auto* plan = static_cast<TablePlan*>(relation->fdw_private);
  List* local = NIL;
  ListCell* cell = nullptr;
  foreach (cell, clauses) {
    auto* condition = static_cast<RestrictInfo*>(lfirst(cell));
    if (!condition->pseudoconstant && !list_member_ptr(plan->pushed, condition)) {
      local = lappend(local, condition->clause);
    }
  }
  const bool is_sorted = path->path.pathkeys != NIL;
  const bool is_view = OptionsOfTable(table).view != nullptr;
  ScanPlan scan{.reading = is_view     ? Reading::kGroups
                           : is_sorted ? Reading::kNewestFirst
                                       : Reading::kOldestFirst,
                .wanted = RowsWanted(root, *plan, is_sorted),
                .columns = ColumnsOf(relation, *plan)};
  NodeSql sql = NewNodeSql(relation->relid, table);
  appendStringInfoString(&sql.text, is_view ? "SELECT 0" : "SELECT epoch");
  foreach (cell, scan.columns) {
    appendStringInfoString(&sql.text, ", ");
    AppendColumn(&sql.text, table, static_cast<AttrNumber>(lfirst_int(cell)));
  }
  scan.has_conditions = AppendFromWhere(&sql, *plan);
  scan.sql = sql.text.data;
  return make_foreignscan(targets, local, relation->relid, sql.parameters, Pack(scan), NIL, NIL,
                          outer);
}

}  // namespace carillon::postgres
