#include "query/stages/set_operations.h"

#include <algorithm>
#include <utility>

#include <absl/container/flat_hash_map.h>

#include "query/functions/decimal_sum.h"
#include "query/functions/functions.h"
#include "query/result/result_memory.h"
#include "query/result/too_large.h"
#include "query/stages/keyed_parts.h"

namespace carillon::sql {
namespace {

// How often a row was seen on each side.
class RowCounts {
 public:
  struct Counts {
    std::size_t left = 0;
    std::size_t right = 0;
  };
  explicit RowCounts(const Limits& limits) : lease_(limits.budget) {}

  // Valid until the next call.
  StatusOr<Counts*> Of(std::span<const Value> row) {
    constexpr std::size_t kEntryBytes = 100;
    Bytes key;
    for (const Value& value : row) EncodeAsKey(value, &key);
    const auto [place, is_new] = counts_.try_emplace(std::move(key));
    if (is_new) bytes_ += place->first.size() + kEntryBytes;
    RETURN_IF_ERROR(CoverMemory(bytes_, &lease_));
    return &place->second;
  }

 private:
  absl::flat_hash_map<Bytes, Counts> counts_;
  Lease lease_;
  std::size_t bytes_ = 0;
};

// Of a row that was just seen on the left.
bool IsInResult(SetOperation operation, bool keeps_repeats, const RowCounts::Counts& seen) {
  if (!keeps_repeats && seen.left > 1) return false;
  return (seen.left <= seen.right) == (operation == SetOperation::kIntersect);
}

Status CombinePart(SetOperation operation, bool keeps_repeats, std::span<const FlatRows> inputs,
                   const Limits& limits, PartSink* sink) {
  const bool is_union = operation == SetOperation::kUnion;
  Poller poller(&limits);
  RowCounts counts(limits);
  for (std::size_t i = 0; !is_union && i < inputs[1].size(); ++i) {
    RETURN_IF_ERROR(poller.Step());
    ASSIGN_OR_RETURN(RowCounts::Counts* const seen, counts.Of(inputs[1][i]));
    ++seen->right;
  }
  for (const FlatRows& from : is_union ? inputs : inputs.first(1)) {
    for (std::size_t i = 0; i < from.size(); ++i) {
      RETURN_IF_ERROR(poller.Step());
      ASSIGN_OR_RETURN(RowCounts::Counts* const seen, counts.Of(from[i]));
      ++seen->left;
      if (IsInResult(operation, keeps_repeats, *seen)) RETURN_IF_ERROR(sink->Add(from[i], 1));
    }
  }
  std::vector<std::uint32_t> estimated;
  for (const FlatRows& from : inputs) AddEstimated(from.estimated(), &estimated);
  return sink->End(estimated);
}

// UNION ALL.
Status ReadOneAfterAnother(PartRunner* runner, std::span<const std::shared_ptr<Spool>> inputs,
                           const Demand& demand) {
  std::size_t bytes = 0;
  for (const std::shared_ptr<Spool>& input : inputs) bytes += input->unpacked_bytes();
  if (bytes <= runner->sizes().OfOnePart(demand.in_order) &&
      std::ranges::all_of(inputs, &Spool::is_complete)) {
    return runner->RunOnly(demand, [&](std::size_t, const Part&, PartSink* sink) {
      Status status;
      std::vector<std::uint32_t> estimated;
      for (const std::shared_ptr<Spool>& input : inputs) {
        input->ForEachRow(
            [&](std::span<const Value> row) { return (status = sink->Add(row, 1)).ok(); });
        RETURN_IF_ERROR(status);
        AddEstimated(input->estimated(), &estimated);
      }
      return sink->End(estimated);
    });
  }
  std::uint64_t parts = 0;
  Demand of_input = demand;
  of_input.open = [&](const Part& part) {
    return demand.open({.number = parts++, .is_only = false, .warnings = part.warnings});
  };
  for (const std::shared_ptr<Spool>& input : inputs) {
    RETURN_IF_ERROR(input->Stream(Spool::Replay::kIfLoaded).read(of_input));
  }
  return OkStatus();
}

}  // namespace

RowStream Combine(PartRunner* runner, SetOperation operation, bool keeps_repeats,
                  const std::vector<std::shared_ptr<Spool>>& inputs) {
  RowStream combined{.width = inputs[0]->width()};
  if (operation == SetOperation::kUnion && keeps_repeats) {
    combined.read = [runner, inputs](const Demand& demand) {
      return ReadOneAfterAnother(runner, inputs, demand);
    };
    return combined;
  }
  for (std::uint32_t column = 0; column < combined.width; ++column) combined.keys.push_back(column);
  std::vector<KeyedRows> keyed;
  for (const std::shared_ptr<Spool>& input : inputs) {
    const bool is_large = input->unpacked_bytes() > runner->sizes().whole;
    keyed.push_back(
        {.stream = input->Stream(is_large ? Spool::Replay::kDraining : Spool::Replay::kIfLoaded),
         .keys = combined.keys});
  }
  combined.read = [=](const Demand& demand) {
    const auto compute = [&](const Part&, std::span<FlatRows> rows, PartSink* sink) {
      return CombinePart(operation, keeps_repeats, rows, runner->limits(), sink);
    };
    return ComputeByKey(runner, keyed, demand.in_order, demand, compute).status();
  };
  return combined;
}

bool HaveOneType(std::span<const std::shared_ptr<Spool>> inputs, std::size_t column) {
  Kind before = Kind::kNull;
  for (const std::shared_ptr<Spool>& input : inputs) {
    Kind kind = input->contents(column).first_kind;
    if (kind == Kind::kNull) continue;
    if (kind == Kind::kInteger) kind = Kind::kDouble;
    if (before != Kind::kNull && before != kind) return false;
    before = kind;
  }
  return true;
}

StatusOr<Result> SeriesOf(const Value& start, const Value& stop, const Value& step,
                          const Limits& limits) {
  Result series{.names = {""}, .rows = {}, .texts = {}};
  if (start.is_null() || stop.is_null() || step.is_null()) return series;
  const bool is_of_times = start.kind == Kind::kTime;
  const int direction =
      Compare(step, is_of_times ? Value::Interval(0, 0) : Value::Integer(0)).value_or(0);
  if (direction == 0 || !Compare(start, stop) || (!is_of_times && !start.is_number())) {
    return InvalidArgument(
        "generate_series takes numbers, or two times and an interval; the step cannot be zero");
  }
  ResultMemory memory(limits);
  Poller poller(&limits);
  for (Value value = start; !value.is_null() && Order(value, stop) * direction <= 0;) {
    RETURN_IF_ERROR(poller.Step());
    if (series.rows.size() == limits.rows) {
      return QueryTooLarge("the result has more than {} rows", limits.rows);
    }
    RETURN_IF_ERROR(memory.AppendRow({&value, 1}, &series));
    value = DecimalSum(value, step, 1);  // ten steps of 0.1 reach 1
  }
  memory.MoveTo(&series);
  return series;
}

}  // namespace carillon::sql
