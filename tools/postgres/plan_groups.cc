// Groups and aggregates: GROUP BY, DISTINCT, and their like, computed by nodes as a whole.
#include "tools/postgres/scan_plan.h"  // with headers of C++, which come first

#include "tools/postgres/aggregates.h"
#include "tools/postgres/plan.h"
#include "tools/postgres/settings.h"
#include "tools/postgres/versions.h"

namespace carillon::postgres {
namespace {

constexpr Cost kCostOfAnswer = 1;  // always less than to fetch the rows
constexpr double kGroups = 100;

struct GroupPlan {
  NodeSql sql;          // "SELECT key, ..., aggregate, ..."
  List* results = NIL;  // expressions: the keys, then the aggregates
  List* shapes = NIL;   // of `results`
  List* having = NIL;   // expressions over `results`, which PostgreSQL checks
  int keys = 0;
  bool has_conditions = false;
};

void AppendComma(GroupPlan* plan) {
  appendStringInfoString(&plan->sql.text, plan->results == NIL ? "SELECT " : ", ");
}

bool AddKey(GroupPlan* plan, Expr* key) {
  if (list_member(plan->results, key)) return true;
  const int size = plan->sql.text.len;
  AppendComma(plan);
  if (!IsSendable(exprType(reinterpret_cast<Node*>(key))) ||
      exprType(reinterpret_cast<Node*>(key)) == INTERVALOID || !AppendExpression(&plan->sql, key)) {
    plan->sql.text.len = size;
    return false;
  }
  plan->results = lappend(plan->results, key);
  plan->shapes = lappend_int(plan->shapes, static_cast<int>(Shape::kValue));
  ++plan->keys;
  return true;
}

// Adds the aggregates in an expression. Returns true, which stops the walk, where it needs what is
// neither a key nor an aggregate of nodes.
bool AddAggregates(Node* node, void* to) {
  auto* plan = static_cast<GroupPlan*>(to);
  if (node == nullptr || list_member(plan->results, node)) return false;
  if (IsA(node, Aggref)) {
    AppendComma(plan);
    Shape shape = Shape::kValue;
    if (!AppendAggregate(&plan->sql, reinterpret_cast<Aggref*>(node), &shape)) return true;
    plan->results = lappend(plan->results, node);
    plan->shapes = lappend_int(plan->shapes, static_cast<int>(shape));
    return false;
  }
  if (IsA(node, Var) || IsA(node, PlaceHolderVar) || IsA(node, GroupingFunc)) return true;
  return expression_tree_walker(node, reinterpret_cast<bool (*)()>(AddAggregates), to);
}

bool AddGroupBy(GroupPlan* plan, PlannerInfo* root, List* clauses) {
  ListCell* cell = nullptr;
  foreach (cell, clauses) {
    Node* key = get_sortgroupclause_expr(static_cast<SortGroupClause*>(lfirst(cell)),
                                         root->processed_tlist);
    if (!AddKey(plan, reinterpret_cast<Expr*>(key))) return false;
  }
  return true;
}

// Nodes can only group what they have whole.
const TablePlan* PlanOfInput(const PlannerInfo* root, const RelOptInfo* input) {
  if (!PushesDown() || input->reloptkind != RELOPT_BASEREL || input->fdw_private == nullptr ||
      root->hasPseudoConstantQuals) {
    return nullptr;
  }
  const auto* plan = static_cast<TablePlan*>(input->fdw_private);
  return plan->local == NIL ? plan : nullptr;
}

bool IsPlainGrouping(const Query* query) {
  return query->groupingSets == NIL && !query->hasTargetSRFs;
}
// DISTINCT alone, as in SELECT DISTINCT page.
bool IsPlainDistinct(const Query* query) {
  return !query->hasDistinctOn && query->groupClause == NIL && query->groupingSets == NIL &&
         !query->hasAggs && !query->hasWindowFuncs && !query->hasTargetSRFs &&
         query->havingQual == nullptr;
}

}  // namespace

void AddGroupPaths(PlannerInfo* root, UpperRelationKind stage, RelOptInfo* input,
                   RelOptInfo* output, void* extra) {
  if (stage != UPPERREL_GROUP_AGG && stage != UPPERREL_DISTINCT) return;
  const TablePlan* table = PlanOfInput(root, input);
  const bool is_grouping = stage == UPPERREL_GROUP_AGG;
  if (table == nullptr || output->fdw_private != nullptr ||
      !(is_grouping ? IsPlainGrouping(root->parse) : IsPlainDistinct(root->parse))) {
    return;
  }
  auto* plan = static_cast<GroupPlan*>(palloc0(sizeof(GroupPlan)));
  plan->sql = NewNodeSql(input->relid, table->table);
  PathTarget* target = root->upper_targets[stage];
  List* clauses = is_grouping ? root->parse->groupClause : root->parse->distinctClause;
  if (!AddGroupBy(plan, root, clauses)) return;
  if (is_grouping) {
    plan->having = reinterpret_cast<List*>(static_cast<GroupPathExtraData*>(extra)->havingQual);
  }
  if (AddAggregates(reinterpret_cast<Node*>(target->exprs), plan) ||
      AddAggregates(reinterpret_cast<Node*>(plan->having), plan) || plan->results == NIL) {
    return;
  }
  plan->has_conditions = AppendFromWhere(&plan->sql, *table);
  for (int key = 1; key <= plan->keys; ++key) {
    appendStringInfo(&plan->sql.text, "%s%d", key == 1 ? " GROUP BY " : ", ", key);
  }
  output->fdw_private = plan;
  const double rows = plan->keys == 0 ? 1 : kGroups;
  add_path(output, NewGroupPath(root, output, target,
                                {.rows = rows, .startup = kCostOfAnswer, .total = kCostOfAnswer}));
}

ForeignScan* MakeGroupScan(RelOptInfo* relation, List* targets) {
  const auto* plan = static_cast<GroupPlan*>(relation->fdw_private);
  List* results = NIL;
  ListCell* cell = nullptr;
  foreach (cell, plan->results) {
    const auto number = static_cast<AttrNumber>(foreach_current_index(cell) + 1);
    results =
        lappend(results, makeTargetEntry(static_cast<Expr*>(lfirst(cell)), number, nullptr, false));
  }
  const ScanPlan scan{.sql = plan->sql.text.data,
                      .reading = Reading::kGroups,
                      .has_conditions = plan->has_conditions,
                      .columns = plan->shapes};
  return make_foreignscan(targets, plan->having, 0, plan->sql.parameters, Pack(scan), results, NIL,
                          nullptr);
}

}  // namespace carillon::postgres
