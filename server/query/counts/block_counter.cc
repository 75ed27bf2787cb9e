#include "server/query/counts/block_counter.h"

#include <algorithm>

#include "query/functions/functions.h"

namespace carillon {
namespace {

using ColumnSource = sql::Column::Source;

bool IsSecondColumn(const sql::Column& column) {
  return column.source == ColumnSource::kSecond || column.source == ColumnSource::kEpoch;
}

bool IsCallOf(const sql::Expression& expression, std::string_view name) {
  return expression.op == sql::Op::kCall && expression.function->name == name &&
         expression.arguments.size() == 2;
}

// Of an expression over the second alone. False is always safe.
bool IsMonotonicTerm(const sql::Expression& term) {
  if (term.op == sql::Op::kSlot) return true;
  const std::vector<sql::Expression>& parts = term.arguments;
  if (term.op == sql::Op::kNot) return IsMonotonicTerm(parts[0]);
  if (parts.size() != 2) return false;
  if (IsCallOf(term, "-") && IsCallOf(parts[1], "%")) {  // epoch - epoch % 60
    return parts[0].op == sql::Op::kSlot && parts[1].arguments[0] == parts[0] &&
           parts[1].arguments[1].is_constant();
  }
  const bool compares = term.op == sql::Op::kLess || term.op == sql::Op::kLessOrEqual;
  if (parts[0].is_constant()) {
    return (compares || IsCallOf(term, "date_bin") || IsCallOf(term, "date_trunc")) &&
           parts[1].op == sql::Op::kSlot;
  }
  return (compares || IsCallOf(term, "/ of integers") || IsCallOf(term, "*")) &&
         parts[1].is_constant() && parts[0].kind != sql::Kind::kNull && IsMonotonicTerm(parts[0]) &&
         (parts[0].op == sql::Op::kSlot || IsCallOf(parts[0], "/ of integers"));
}

}  // namespace

bool BlockCounter::CanAnswer(const sql::Query& source) {
  return sql::CountsOnly(source) && std::ranges::none_of(source.columns, [](const auto& column) {
           return column.source == ColumnSource::kCell;
         });
}

BlockCounter::BlockCounter(const sql::Query* source, sql::Partial* partial)
    : source_(source),
      scan_(source, partial),
      reads_series_(!std::ranges::all_of(source->columns, IsSecondColumn)),
      row_(source->columns.size()) {
  for (const sql::Expression& condition : source->conditions) FindTerms(condition);
  for (const sql::Expression& key : source->keys) FindTerms(key);
  for (const sql::Aggregate& aggregate : source->aggregates) {
    if (aggregate.argument) FindTerms(*aggregate.argument);
    if (aggregate.filter) FindTerms(*aggregate.filter);
  }
}

void BlockCounter::FindTerms(const sql::Expression& expression) {
  bool reads_second = false;
  bool reads_other = false;
  sql::ForEachSlot(expression, [&](std::uint32_t slot) {
    (IsSecondColumn(source_->columns[slot]) ? reads_second : reads_other) = true;
  });
  if (!reads_second) return;
  if (reads_other || expression.op == sql::Op::kAnd || expression.op == sql::Op::kOr) {
    for (const sql::Expression& argument : expression.arguments) FindTerms(argument);
    return;
  }
  terms_.push_back({.expression = &expression, .is_monotonic = IsMonotonicTerm(expression)});
}

Bytes BlockCounter::ValueAt(const Term& term, std::uint64_t second) {
  const ChunkKey key{Epoch(second), {}, {}, {}, {}, 0};
  sql::FillFromKey(source_->columns, key, &row_);
  sql::Scratch scratch;
  Bytes value;
  sql::Encode(sql::Evaluate(*term.expression, row_, &scratch), &value);
  return value;
}

// Whether the query treats all these seconds alike.
bool BlockCounter::IsUniform(const EpochRange& range) {
  const std::uint64_t first = range.first.value();
  const std::uint64_t last = range.limit.value() - 1;
  if (first == last) return true;
  return std::ranges::all_of(terms_, [&](const Term& term) {
    const Bytes value = ValueAt(term, first);
    if (ValueAt(term, last) != value) return false;
    for (std::uint64_t second = first + 1; !term.is_monotonic && second < last; ++second) {
      if (ValueAt(term, second) != value) return false;
    }
    return true;
  });
}

bool BlockCounter::TakesMinute(std::uint64_t first) {
  return IsUniform(EpochsFrom(first, first + kBlockSteps));
}

Status BlockCounter::Read(const CountBlock& block, const EpochRange& range, EpochSet* left) {
  const auto can_take = [&](std::size_t at) {
    const EpochRange step = block.RangeOf(at, at + 1);
    return range.first <= step.first && step.limit <= range.limit &&
           !block.steps.at(at).lacks_count;
  };
  for (std::size_t first = 0, limit = 0; first < kBlockSteps; first = limit + 1) {
    for (limit = first; limit < kBlockSteps && can_take(limit);) ++limit;
    if (limit > first) RETURN_IF_ERROR(Add(block, first, limit, left));
  }
  return OkStatus();
}

// Halves the steps until the query treats them alike.
Status BlockCounter::Add(const CountBlock& block, std::size_t first, std::size_t limit,
                         EpochSet* left) {
  const EpochRange range = block.RangeOf(first, limit);
  std::uint64_t events = 0;
  for (std::size_t at = first; at < limit; ++at) events += block.steps.at(at).totals.events;
  if (events > 0 && !IsUniform(range)) {
    if (limit - first == 1) return OkStatus();
    const std::size_t middle = first + (limit - first) / 2;
    RETURN_IF_ERROR(Add(block, first, middle, left));
    return Add(block, middle, limit, left);
  }
  left->Erase(range);
  events_ += events;
  ChunkKey key{range.first, {}, {}, {}, {}, 0};
  if (events == 0 || !reads_series_) return scan_.AddCount(key, events);
  const std::vector<std::uint64_t> of_series = block.EventsOf(first, limit);
  for (std::size_t i = 0; i < of_series.size(); ++i) {
    if (of_series[i] == 0) continue;
    key.dc = block.series[i].dc;
    key.type = block.series[i].type;
    key.subtype = block.series[i].subtype;
    RETURN_IF_ERROR(scan_.AddCount(key, of_series[i]));
  }
  return OkStatus();
}

}  // namespace carillon
