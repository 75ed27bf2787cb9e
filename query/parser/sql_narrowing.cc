// A window carries every input row to the last stage. So a subquery with a window is planned only
// when its reader is known, and then carries only the columns and fields that the reader uses. If
// the reader takes only the first rows of each PARTITION BY group, the nodes drop the others.
#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "query/functions/functions.h"
#include "query/parser/sql_select.h"
#include "query/plan/query_edits.h"

namespace carillon::sql {
namespace {

// Whether `call` takes one member out of a column with objects, such as `event`.
bool TakesMemberOfColumn(const Expression& call) {
  if (call.op != Op::kCall ||
      (call.function->name != "a field" && call.function->name != "the operator ->")) {
    return false;
  }
  return call.arguments[0].op == Op::kSlot && call.arguments[0].kind == Kind::kJson &&
         std::all_of(call.arguments.begin() + 1, call.arguments.end(),
                     [](const Expression& one) { return one.is_constant(); });
}

}  // namespace

StatusOr<Relation> SelectReader::ReadForOneReader(SelectContext context, const Node& select) {
  const auto reader = std::make_shared<SelectReader>(std::move(context));
  RETURN_IF_ERROR(reader->ReadUnplanned(select, Use::kRows));
  if (!reader->CanWaitForReader()) return reader->Plan(select);
  const auto shape = std::make_shared<Query>();
  shape->outputs = reader->query_.outputs;
  const auto plan_for = [reader, select](WantedRows wanted) {
    reader->KeepOnly(std::move(wanted));
    return reader->Plan(select);
  };
  return Relation{.query = shape, .plan_for = plan_for};
}

// Such a SELECT always ends in the last stage, so waiting costs its reader no better plan.
bool SelectReader::CanWaitForReader() {
  const bool has_waiting_input = std::ranges::any_of(inputs_, [](const JoinInput& input) {
    return input.relation != nullptr && input.relation->plan_for != nullptr;
  });
  return context_.stages != nullptr && shortcuts().narrow_windows && !query_.groups &&
         !is_distinct_ &&
         (!reader_.windows().empty() || (has_waiting_input && inputs_.size() == 1));
}

void SelectReader::KeepOnly(WantedRows wanted) {
  for (const auto& [output, greatest] : wanted.greatest) {
    const Expression& value = query_.outputs[output].value;
    if (value.op == Op::kWindow && greatest > 0 && !query_.is_cut() && distinct_on_.empty()) {
      bounded_window_.emplace(value.slot, static_cast<std::uint64_t>(greatest));
    }
  }
  for (Output& output : wanted.columns) {
    Expression& column = output.value.op == Op::kSlot ? output.value : output.value.arguments[0];
    column = query_.outputs[column.slot].value;
    output.value = reader_.AsFieldIfOfEvent(std::move(output.value));
  }
  if (wanted.columns.empty()) AddOutput(Expression::Constant(Value::Null()), &wanted.columns);
  query_.outputs = std::move(wanted.columns);
}

// WantedRows::greatest of the table.
std::map<std::uint32_t, std::int64_t> SelectReader::GreatestValuesOf(std::uint32_t table) const {
  const JoinStep& step = inputs_[table].step;
  std::map<std::uint32_t, std::int64_t> greatest;
  std::vector<Expression> conditions = query_.conditions;
  if (!KeepsRightRows(step.kind))
    conditions.insert(conditions.end(), step.on.begin(), step.on.end());
  for (const Expression& condition : conditions) {
    const Op op = condition.op;
    if (op != Op::kEqual && op != Op::kLess && op != Op::kLessOrEqual) continue;
    const bool is_turned = op == Op::kEqual && condition.arguments[0].is_constant();
    const Expression& slot = condition.arguments[is_turned ? 1 : 0];
    const Expression& bound = condition.arguments[is_turned ? 0 : 1];
    if (slot.op != Op::kSlot || !bound.is_constant() || bound.constant.kind != Kind::kInteger ||
        bound.constant.integer < 1) {
      continue;
    }
    const Column& column = query_.columns[slot.slot];
    if (column.table == table && column.source == Column::Source::kResult) {
      greatest[column.number] = bound.constant.integer - (op == Op::kLess ? 1 : 0);
    }
  }
  return greatest;
}

// Before Plan, all expressions read the columns of FROM. Some are in the list twice.
std::vector<Expression*> SelectReader::ReadersOfInputs() {
  std::vector<Expression*> roots = ReadersOfColumns(&query_);
  for (Expression* root : ReadersOfGroups()) roots.push_back(root);
  for (JoinInput& input : inputs_) {
    for (Expression& filter : input.filters) roots.push_back(&filter);
    for (Expression* root : ExpressionsOf(&input.step)) roots.push_back(root);
  }
  return roots;
}

Status SelectReader::PlanWaitingInput(std::uint32_t table) {
  Relation* const relation = inputs_[table].relation.get();
  if (relation == nullptr || relation->plan_for == nullptr) return OkStatus();
  const std::size_t first_slot = query_.columns.size();  // of the columns of the planned relation
  WantedRows wanted{.columns = {}, .greatest = GreatestValuesOf(table)};
  const auto want = [&](Expression* part) {
    const bool is_member = TakesMemberOfColumn(*part);
    const Expression& slot = is_member ? part->arguments[0] : *part;
    if (slot.op != Op::kSlot || slot.slot >= first_slot) return false;
    const Column column = query_.columns[slot.slot];
    if (column.table != table || column.source != Column::Source::kResult ||
        column.number == kRowNumber) {
      return false;
    }
    Expression of_outputs = *part;
    (is_member ? of_outputs.arguments[0] : of_outputs).slot = column.number;
    const std::uint32_t number = AddOutput(of_outputs, &wanted.columns);
    if (first_slot + number == query_.columns.size()) {
      query_.columns.push_back(
          {.source = Column::Source::kResult, .number = number, .table = table});
    }
    const int location = part->location;
    *part = Expression::SlotLike(static_cast<std::uint32_t>(first_slot + number), *part);
    part->location = location;
    return true;
  };
  for (Expression* root : ReadersOfInputs()) ReplaceParts(root, want);
  const auto plan_for = std::exchange(relation->plan_for, nullptr);
  ASSIGN_OR_RETURN(*relation, plan_for(std::move(wanted)));
  return OkStatus();
}

}  // namespace carillon::sql
