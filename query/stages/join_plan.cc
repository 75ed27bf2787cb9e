#include "query/stages/join_plan.h"

#include <algorithm>
#include <bit>

#include "query/functions/functions.h"
#include "query/plan/query_edits.h"

namespace carillon::sql {
namespace {

using Tables = std::uint32_t;  // a bit for each

constexpr Tables TableBit(std::size_t table) {
  return Tables{1} << table;
}

// Whether `bin` is never later than the time that it is made of, such as date_trunc.
bool IsStartOfBin(const Query& query, const Expression& bin) {
  if (bin.op != Op::kCall) return false;
  const std::string_view name = bin.function->name;
  if (name != "::date" && name != "date_trunc" && name != "date_bin") return false;
  const Expression& time = bin.arguments[name == "::date" ? 0 : 1];
  if (time.op != Op::kSlot) return false;
  const Column::Source source = query.columns[time.slot].source;
  return source == Column::Source::kTime || source == Column::Source::kSecond;
}

std::size_t CountNodes(std::span<const Expression> expressions) {
  std::size_t nodes = expressions.size();
  for (const Expression& one : expressions) nodes += CountNodes(one.arguments);
  return nodes;
}

class JoinPlanner {
 public:
  JoinPlanner(Query query, std::vector<JoinInput> inputs, Stages* stages)
      : query_(std::move(query)), inputs_(std::move(inputs)), stages_(stages) {
    keeps_right_rows_ = std::ranges::any_of(
        inputs_, [](const JoinInput& input) { return KeepsRightRows(input.step.kind); });
  }

  StatusOr<Relation> Plan() {
    if (inputs_[0].step.members &&
        std::ranges::count(query_.columns, Column::Source::kRandom, &Column::source) > 0) {
      return InvalidArgument(
          "{}",
          WithPsqlHint(
              "random() needs a bucket or a SELECT as the first table in FROM, not a function"));
    }
    PlaceConditions();
    for (std::uint32_t table = 0; table < inputs_.size(); ++table) {
      if (inputs_[table].relation != nullptr) RETURN_IF_ERROR(Fetch(table, false));
    }
    const std::optional<std::uint32_t> main = MainBucket();
    for (std::uint32_t table = 0; table < inputs_.size(); ++table) {
      if (inputs_[table].bucket.empty() || table == main) continue;
      BoundTimes(table);
      RETURN_IF_ERROR(Fetch(table, false));
    }
    if (main) {
      BoundTimes(*main);
      if (std::optional<Relation> looked_up = JoinPlanner(*this).WithLookups(*main)) {
        return *std::move(looked_up);
      }
      RETURN_IF_ERROR(Fetch(*main, query_.groups));
    }
    std::vector<JoinStep> steps;
    steps.reserve(inputs_.size());
    for (JoinInput& input : inputs_) steps.push_back(std::move(input.step));
    Relation joined{.query = std::make_shared<const Query>(query_)};
    ASSIGN_OR_RETURN(joined.rows,
                     stages_->Keep(ComputeJoin(std::move(query_), steps, stages_->limits())));
    return joined;
  }

 private:
  static constexpr std::uint32_t kNoTable = UINT32_MAX;   // of columns that nothing reads any more
  static constexpr std::size_t kMaxCopiedNodes = 50'000;  // each lookup has a copy of its keys

  Tables TablesOf(const Expression& expression) const {
    Tables tables = 0;
    ForEachSlot(expression,
                [&](std::uint32_t slot) { tables |= TableBit(query_.columns[slot].table); });
    return tables;
  }
  bool IsNullable(std::size_t table) const { return sql::IsNullable(inputs_, table); }
  Value OnNulls(const Expression& expression) const {
    Scratch scratch;
    Value value = Evaluate(expression, std::vector<Value>(query_.columns.size()), &scratch);
    value.text = {};
    return value;
  }
  std::vector<Expression*> Roots() {
    std::vector<Expression*> roots = ReadersOfColumns(&query_);
    for (JoinInput& input : inputs_) {
      for (Expression* root : ExpressionsOf(&input.step)) roots.push_back(root);
    }
    return roots;
  }

  // Moves each condition to the first place where it can be decided.
  void PlaceConditions() {
    std::vector<Expression> where = std::exchange(query_.conditions, {});
    for (std::size_t table = 0; table < inputs_.size(); ++table) {
      JoinStep& step = inputs_[table].step;
      // The table whose rows need no match.
      const std::size_t optional = step.kind == JoinKind::kRight && table == 1 ? 0 : table;
      const bool can_filter = inputs_[optional].step.can_filter_early() &&
                              (optional != table || !KeepsRightRows(step.kind));
      for (Expression& condition : std::exchange(step.on, {})) {
        const bool is_filter = can_filter && TablesOf(condition) == TableBit(optional);
        const bool is_where = step.kind == JoinKind::kInner && !keeps_right_rows_;
        (is_filter  ? inputs_[optional].filters
         : is_where ? where
                    : step.on)
            .push_back(std::move(condition));
      }
    }
    for (Expression& condition : where) {
      const Tables tables = TablesOf(condition);
      const auto last = static_cast<std::size_t>(std::bit_width(tables | 1) - 1);
      JoinInput& input = inputs_[last];
      if (std::has_single_bit(tables) && input.step.can_filter_early()) {
        // A row that the filter removes comes back as nulls at most, which the condition removes.
        if (!IsNullable(last) || !OnNulls(condition).is_true()) input.filters.push_back(condition);
        if (!IsNullable(last)) continue;
      }
      const bool joins = input.step.kind == JoinKind::kInner && !keeps_right_rows_;
      (joins ? input.step.on : query_.conditions).push_back(std::move(condition));
    }
  }

  // A query over one table, without outputs.
  Query QueryOf(std::uint32_t table) const {
    const JoinInput& input = inputs_[table];
    Query query;
    query.bucket = input.bucket;
    query.times = input.times;
    query.columns = query_.columns;
    query.conditions = input.filters;
    query.explain = query_.explain;
    return query;
  }

  // The first bucket with a range of time, or else the first: the others are expected to be small.
  std::optional<std::uint32_t> MainBucket() {
    std::optional<std::uint32_t> first;
    for (std::uint32_t table = 0; table < inputs_.size(); ++table) {
      if (inputs_[table].bucket.empty()) continue;
      Query query = QueryOf(table);
      Finalize(&query);
      if (query.times.has_first()) return table;
      first = first.value_or(table);
    }
    return first;
  }

  // The least and the greatest value, if `column` is one of a fetched table and has only times.
  std::optional<TimeRange> TimesIn(const Expression& column) const {
    if (column.op != Op::kSlot || column.kind != Kind::kTime) return std::nullopt;
    const Column& from = query_.columns[column.slot];
    const std::shared_ptr<const Result>& rows = inputs_[from.table].step.rows;
    if (rows == nullptr) return std::nullopt;
    TimeRange times{.first = TimeRange().limit, .limit = 0};
    for (const std::vector<Value>& row : rows->rows) {
      const Value& time = row[from.number];
      if (time.is_null()) continue;
      if (time.kind != Kind::kTime) return std::nullopt;
      times = {.first = std::min(times.first, time.integer),
               .limit = std::max(times.limit, time.integer + 1)};
    }
    return times;
  }

  // A time of the bucket that the join compares with fetched times lies within their range.
  void BoundTimes(std::uint32_t table) {
    JoinInput& input = inputs_[table];
    const auto bound = [&](const Expression& condition, std::size_t side) {
      const Expression& own = condition.arguments[side];
      if (TablesOf(own) != TableBit(table) || own.kind != Kind::kTime) return;
      // A row that the bound removes comes back as nulls, which must not meet the condition.
      if (IsNullable(table) && !OnNulls(own).is_null()) return;
      const std::optional<TimeRange> times = TimesIn(condition.arguments[1 - side]);
      if (!times) return;
      if (times->empty()) {
        input.times = {.first = 0, .limit = 0};
        return;
      }
      const auto at = [](std::int64_t time) { return Expression::Constant(Value::Time(time)); };
      if (condition.op == Op::kEqual || side == 0) {
        input.filters.push_back(
            Expression::Of(Op::kLessOrEqual, Kind::kBool, {own, at(times->limit - 1)}));
      }
      if (condition.op != Op::kEqual && side == 0) return;
      input.filters.push_back(
          Expression::Of(Op::kLessOrEqual, Kind::kBool, {at(times->first), own}));
      if (IsStartOfBin(query_, own)) input.times.first = std::max(input.times.first, times->first);
    };
    for (std::size_t other = 0; other < inputs_.size(); ++other) {
      const JoinStep& step = inputs_[other].step;
      const bool must_hold = other == table ? !KeepsRightRows(step.kind)
                                            : step.kind == JoinKind::kInner && !keeps_right_rows_;
      for (const Expression& condition : step.on) {
        const Op op = condition.op;
        if (!must_hold || (op != Op::kEqual && op != Op::kLess && op != Op::kLessOrEqual)) continue;
        bound(condition, 0);
        bound(condition, 1);
      }
    }
  }

  // The query over a table computes all that depends on that table alone, and the join reads the
  // results.
  Query Extract(std::uint32_t table) {
    Query query = QueryOf(table);
    const std::size_t first_slot = query_.columns.size();
    const bool is_nullable = IsNullable(table);
    for (Expression* root : Roots()) {
      ReplaceParts(root, [&](Expression* part) {
        if (TablesOf(*part) != TableBit(table) || (is_nullable && !OnNulls(*part).is_null())) {
          return false;
        }
        const std::uint32_t number = AddOutput(*part, &query.outputs);
        if (first_slot + number == query_.columns.size()) {
          query_.columns.push_back(
              {.source = Column::Source::kResult, .number = number, .table = table});
        }
        *part = Expression::SlotLike(static_cast<std::uint32_t>(first_slot + number), *part);
        return true;
      });
    }
    for (Column& column : std::span(query_.columns).first(first_slot)) {
      if (column.table == table) column = {.source = Column::Source::kResult, .table = kNoTable};
    }
    return query;
  }

  Status Fetch(std::uint32_t table, bool is_counted) {
    JoinInput& input = inputs_[table];
    Query query = Extract(table);
    if (is_counted) CountEqualRows(&query);
    if (query.outputs.empty()) AddOutput(Expression::Constant(Value::Null()), &query.outputs);
    input.step.is_counted = is_counted;
    if (input.relation == nullptr) {
      Finalize(&query);
      Relation events{.query = std::make_shared<const Query>(std::move(query))};
      RETURN_IF_ERROR(stages_->Run(&events));
      input.step.rows = events.rows;
      return OkStatus();
    }
    DropUnusedColumns(&query);
    for (Column& column : query.columns) column.table = 0;
    Relation narrowed{.query = NarrowedInner(query, input.relation->query)};
    const bool is_shared =
        input.relation->rows != nullptr || narrowed.query == input.relation->query;
    Relation* const from = is_shared ? input.relation.get() : &narrowed;
    RETURN_IF_ERROR(stages_->Run(from));
    const JoinStep all{.rows = from->rows};
    ASSIGN_OR_RETURN(input.step.rows,
                     stages_->Keep(ComputeJoin(std::move(query), {&all, 1}, stages_->limits())));
    return OkStatus();
  }

  static void CountEqualRows(Query* query) {
    query->groups = true;
    for (Output& output : query->outputs) {
      const auto slot = static_cast<std::uint32_t>(query->keys.size());
      query->keys.push_back(output.value);
      output.value = Expression::SlotLike(slot, output.value);
    }
    query->aggregates.emplace_back();
    const auto count = static_cast<std::uint32_t>(query->keys.size());
    query->outputs.push_back({.name = {}, .value = Expression::Slot(count, Kind::kInteger)});
    // Without keys there is one group, also of no events.
    query->having.push_back(
        Expression::Of(Op::kLess, Kind::kBool,
                       {Expression::Constant(Value::Integer(0)), query->outputs.back().value}));
  }

  // Takes the equalities between columns of `table` and the tables `known` out of `conditions`.
  void TakeKeys(std::uint32_t table, Tables known, std::vector<Expression>* conditions,
                std::vector<std::uint32_t>* columns, std::vector<Expression>* keys) const {
    std::erase_if(*conditions, [&](const Expression& condition) {
      for (std::size_t side = 0; side < 2 && condition.op == Op::kEqual; ++side) {
        const Expression& own = condition.arguments[side];
        const Expression& other = condition.arguments[1 - side];
        if (own.op != Op::kSlot || TablesOf(own) != TableBit(table) ||
            (TablesOf(other) & ~known) != 0) {
          continue;
        }
        columns->push_back(query_.columns[own.slot].number);
        keys->push_back(other);
        return true;
      }
      return false;
    });
  }

  // Turns the columns of a fetched table into lookups. False: a row may have several matches, or
  // the lookups are too large.
  bool LookUp(std::uint32_t table, Tables known, std::size_t* bytes) {
    JoinStep& step = inputs_[table].step;
    const bool is_inner = step.kind == JoinKind::kInner;
    std::vector<std::uint32_t> columns;
    std::vector<Expression> keys;
    TakeKeys(table, known, is_inner ? &query_.conditions : &step.on, &columns, &keys);
    if (!step.on.empty() || (keys.empty() && step.rows->rows.size() != 1)) return false;
    std::vector<std::uint32_t> places(step.rows->names.size(), kNoTable);  // in `columns`
    for (Expression* root : Roots()) {
      ForEachSlot(*root, [&](std::uint32_t slot) {
        const Column& column = query_.columns[slot];
        if (column.table != table || places[column.number] != kNoTable) return;
        const auto place = std::ranges::find(columns, column.number);
        places[column.number] = static_cast<std::uint32_t>(place - columns.begin());
        if (place == columns.end()) columns.push_back(column.number);
      });
    }
    std::shared_ptr<const LookupTable> lookup;
    if (!keys.empty()) {
      lookup = LookupTableOf(*step.rows, columns, keys.size());
      if (lookup == nullptr || !lookup->index().is_unique()) return false;
      *bytes += lookup->bytes().size();
      if (is_inner) query_.conditions.push_back(HasKeys(lookup, keys));
    }
    const std::size_t key_nodes = CountNodes(keys);
    for (Expression* root : Roots()) {
      ReplaceParts(root, [&](Expression* part) {
        if (part->op != Op::kSlot || TablesOf(*part) != TableBit(table)) return false;
        copied_nodes_ += key_nodes;
        if (copied_nodes_ > kMaxCopiedNodes) return true;
        const std::uint32_t number = query_.columns[part->slot].number;
        *part = keys.empty() ? Expression::ConstantLike(step.rows->rows[0][number], *part)
                             : LookupOf(lookup, keys, places[number], *part);
        return true;
      });
    }
    return *bytes <= LookupTable::kMaxBytes && copied_nodes_ <= kMaxCopiedNodes;
  }

  // The join as a query over the bucket `main` alone. It spoils this planner.
  std::optional<Relation> WithLookups(std::uint32_t main) {
    constexpr std::size_t kMaxTables = 5;  // the keys of one lookup may hold copies of another
    if (keeps_right_rows_ || inputs_.size() > kMaxTables) return std::nullopt;
    for (std::uint32_t table = 0; table < inputs_.size(); ++table) {
      JoinStep& step = inputs_[table].step;
      if (step.members || !step.links.empty() || (table <= main && step.kind != JoinKind::kInner))
        return std::nullopt;
      if (step.kind != JoinKind::kInner) continue;
      for (Expression& condition : std::exchange(step.on, {})) {
        query_.conditions.push_back(std::move(condition));
      }
    }
    std::size_t bytes = 0;
    for (std::uint32_t table = 0; table < inputs_.size(); ++table) {
      if (table != main && !LookUp(table, TableBit(main), &bytes)) return std::nullopt;
    }
    for (const JoinInput& input : inputs_) {
      if (input.step.rows != nullptr) stages_->NoteEstimates(*input.step.rows);
    }
    const JoinInput& events = inputs_[main];
    query_.bucket = events.bucket;
    query_.times = events.times;
    query_.conditions.insert(query_.conditions.begin(), events.filters.begin(),
                             events.filters.end());
    Finalize(&query_);
    return Relation{.query = std::make_shared<const Query>(std::move(query_))};
  }

  Query query_;
  std::vector<JoinInput> inputs_;
  Stages* const stages_;
  bool keeps_right_rows_ = false;  // there is a RIGHT or FULL join
  std::size_t copied_nodes_ = 0;
};

}  // namespace

bool IsNullable(std::span<const JoinInput> inputs, std::size_t table) {
  return KeepsLeftRows(inputs[table].step.kind) ||
         std::ranges::any_of(inputs.subspan(table + 1), [](const JoinInput& later) {
           return KeepsRightRows(later.step.kind);
         });
}

StatusOr<Relation> PlanJoin(Query query, std::vector<JoinInput> inputs, Stages* stages) {
  return JoinPlanner(std::move(query), std::move(inputs), stages).Plan();
}

std::shared_ptr<const LookupTable> LookupTableOf(const Result& rows,
                                                 std::span<const std::uint32_t> columns,
                                                 std::size_t keys) {
  Bytes bytes;
  for (const std::vector<Value>& row : rows.rows) {
    const auto is_null = [&](std::uint32_t column) { return row[column].is_null(); };
    if (std::ranges::any_of(columns.first(keys), is_null)) continue;
    for (const std::uint32_t column : columns) Encode(row[column], &bytes);
    if (bytes.size() > LookupTable::kMaxBytes) return nullptr;
  }
  return std::make_shared<const LookupTable>(keys, columns.size(), std::move(bytes));
}

Expression LookupOf(std::shared_ptr<const LookupTable> table, std::vector<Expression> keys,
                    std::uint32_t column, const Expression& like) {
  Expression lookup = Expression::Of(Op::kLookup, like.kind, std::move(keys));
  lookup.TakeTypeOf(like);
  lookup.table = std::move(table);
  lookup.slot = column;
  return lookup;
}

Expression HasKeys(std::shared_ptr<const LookupTable> table, std::vector<Expression> keys) {
  Expression is_missing = Expression::Of(Op::kIsNull, Kind::kBool,
                                         {LookupOf(std::move(table), std::move(keys), 0, {})});
  return Expression::Of(Op::kNot, Kind::kBool, {std::move(is_missing)});
}

}  // namespace carillon::sql
