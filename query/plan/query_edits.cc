#include "query/plan/query_edits.h"

#include <algorithm>

#include "base/time/event_time.h"
#include "query/plan/view.h"

namespace carillon::sql {
namespace {

// Takes the bounds of `time` and `epoch` out of the conditions.
class TimeBounds {
 public:
  explicit TimeBounds(Query* query) : query_(query) {}

  void Take() {
    std::erase_if(query_->conditions, [this](const Expression& condition) {
      if (condition.arguments.size() != 2) return false;
      const Expression& left = condition.arguments[0];
      const Expression& right = condition.arguments[1];
      if (condition.op == Op::kEqual) return AtLeast(left, right, 0) && AtMost(left, right, 1);
      if (condition.op == Op::kLess) return AtMost(left, right, 0) || AtLeast(right, left, 1);
      if (condition.op != Op::kLessOrEqual) return false;
      return AtMost(left, right, 1) || AtLeast(right, left, 0);
    });
  }

 private:
  // The microseconds of a constant that `column` is compared with, `steps` of the column later.
  std::optional<std::int64_t> Bound(const Expression& column, const Expression& constant,
                                    std::int64_t steps) const {
    if (column.op != Op::kSlot || !constant.is_constant()) return std::nullopt;
    const Column::Source source = query_->columns[column.slot].source;
    if (source == Column::Source::kTime && constant.constant.kind == Kind::kTime) {
      return constant.constant.integer + steps;
    }
    constexpr std::int64_t kMost = std::numeric_limits<std::int64_t>::max() / kSecondUs - 1;
    if (source == Column::Source::kEpoch && constant.constant.kind == Kind::kInteger &&
        std::abs(constant.constant.integer) < kMost) {
      return (constant.constant.integer + steps) * kSecondUs;
    }
    return std::nullopt;
  }
  bool AtLeast(const Expression& column, const Expression& constant, std::int64_t steps) {
    const auto bound = Bound(column, constant, steps);
    if (bound) query_->times.first = std::max(query_->times.first, *bound);
    return bound.has_value();
  }
  bool AtMost(const Expression& column, const Expression& constant, std::int64_t steps) {
    const auto bound = Bound(column, constant, steps);
    if (bound) query_->times.limit = std::min(query_->times.limit, *bound);
    return bound.has_value();
  }

  Query* const query_;
};

}  // namespace

void AppendConjuncts(Expression condition, std::vector<Expression>* out) {
  if (condition.op != Op::kAnd) return out->push_back(std::move(condition));
  for (Expression& part : condition.arguments) AppendConjuncts(std::move(part), out);
}

std::vector<Expression*> ReadersOfColumns(Query* query) {
  std::vector<Expression*> roots;
  for (Expression& condition : query->conditions) roots.push_back(&condition);
  for (Expression& key : query->keys) roots.push_back(&key);
  for (Aggregate& aggregate : query->aggregates) {
    if (aggregate.argument) roots.push_back(&*aggregate.argument);
    if (aggregate.filter) roots.push_back(&*aggregate.filter);
  }
  if (query->groups) return roots;
  for (Output& output : query->outputs) roots.push_back(&output.value);
  for (SortKey& key : query->order) roots.push_back(&key.value);
  return roots;
}

void ReplaceParts(Expression* expression, const std::function<bool(Expression*)>& replace) {
  if (replace(expression)) return;
  for (Expression& argument : expression->arguments) ReplaceParts(&argument, replace);
}

std::uint32_t AddOutput(const Expression& expression, std::vector<Output>* outputs) {
  const auto number = static_cast<std::uint32_t>(
      std::ranges::find(*outputs, expression, &Output::value) - outputs->begin());
  if (number == outputs->size()) outputs->push_back({.name = {}, .value = expression});
  return number;
}

std::shared_ptr<const Query> NarrowedInner(const Query& reader,
                                           std::shared_ptr<const Query> inner) {
  if (inner->bucket.empty() || inner->limit != Query::kNoLimit || inner->offset != 0) return inner;
  const TimeRange times = TimesAskedOf(reader, *inner);
  if (times.first == inner->times.first && times.limit == inner->times.limit) return inner;
  const auto narrowed = std::make_shared<Query>(*inner);
  narrowed->times = times;
  return narrowed;
}

void DropUnusedColumns(Query* query) {
  std::vector<bool> is_read(query->columns.size());
  std::vector<std::uint32_t> numbers(query->columns.size());
  const std::vector<Expression*> roots = ReadersOfColumns(query);
  for (const Expression* root : roots) {
    ForEachSlot(*root, [&](std::uint32_t slot) { is_read[slot] = true; });
  }
  std::vector<Column> columns;
  for (std::size_t i = 0; i < is_read.size(); ++i) {
    numbers[i] = static_cast<std::uint32_t>(columns.size());
    if (is_read[i]) columns.push_back(std::move(query->columns[i]));
  }
  query->columns = std::move(columns);
  for (Expression* root : roots) {
    ReplaceParts(root, [&](Expression* part) {
      if (part->op == Op::kSlot) part->slot = numbers[part->slot];
      return false;
    });
  }
}

void Finalize(Query* query) {
  if (query->inner == nullptr) {
    TimeBounds(query).Take();
    query->times = TimesOf(*query);
  }
  DropUnusedColumns(query);
  for (Column& column : query->columns) column.table = 0;
  if (query->bucket.empty()) return;  // its rows are of no chunk
  const auto first = std::stable_partition(
      query->conditions.begin(), query->conditions.end(), [query](const Expression& condition) {
        bool is_known = true;
        ForEachSlot(condition, [&](std::uint32_t slot) {
          is_known = is_known && IsOfChunk(query->columns[slot].source);
        });
        return !is_known;
      });
  query->chunk_conditions = static_cast<std::size_t>(query->conditions.end() - first);
}

}  // namespace carillon::sql
