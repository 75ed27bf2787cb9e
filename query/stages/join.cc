#include "query/stages/join.h"

#include <algorithm>

#include "query/events/scan.h"
#include "query/result/result_memory.h"
#include "query/result/too_large.h"
#include "query/values/compound.h"
#include "query/values/lookup_table.h"

namespace carillon::sql {
namespace {

class JoinRun {
 public:
  // `columns`: where the slots of the row come from.
  JoinRun(std::span<const Column> columns, std::span<const JoinStep> steps, const Limits& limits,
          Partial* out)
      : columns_(columns), limits_(limits), lease_(limits.budget), out_(out), row_(columns.size()) {
    std::uint64_t rows = 0;
    for (const JoinStep& step : steps) {
      levels_.push_back({.step = &step});
      if (step.rows != nullptr) rows += step.rows->rows.size();
    }
    max_pairs_ = std::max(max_pairs_, rows * kMaxPairsPerRow);
    for (std::uint32_t slot = 0; slot < columns.size(); ++slot) {
      if (columns[slot].source == Column::Source::kRandom) {
        random_.push_back(slot);
      } else if (columns[slot].table < levels_.size()) {
        levels_[columns[slot].table].slots.push_back(slot);
      }
    }
  }

  StatusOr<Warnings> Run() {
    for (std::uint32_t table = 0; table < levels_.size(); ++table) RETURN_IF_ERROR(Prepare(table));
    RETURN_IF_ERROR(CheckSize());
    RETURN_IF_ERROR(Extend(0, 1));
    for (std::size_t table = 0; table < levels_.size(); ++table) {
      const Level& level = levels_[table];
      for (std::uint32_t row = 0; row < level.has_match.size(); ++row) {
        if (level.has_match[row]) continue;
        std::ranges::fill(row_, Value::Null());
        RETURN_IF_ERROR(Extend(table + 1, Fill(level, row)));
      }
    }
    Warnings warnings;
    warnings.Merge(warnings_);  // without pointers into the expressions
    return warnings;
  }

 private:
  static constexpr std::uint64_t kMaxPairsPerRow = 50;
  static constexpr std::uint64_t kPairsPerPoll = 1024;

  struct Level {
    const JoinStep* step = nullptr;
    std::vector<std::uint32_t> slots = {};
    std::vector<const Expression*> own_keys = {};
    std::vector<const Expression*> left_keys = {};  // that must equal them
    KeyIndex index = {};
    // A row of the index that has no Next. Keys that the index lacks are compared with it, for the
    // warning if they have a wrong type.
    std::uint32_t example = KeyIndex::kEnd;
    std::vector<std::uint32_t> candidates =
        {};                            // of each row: itself and those that follow by Next
    std::vector<bool> has_match = {};  // of each row, if rows without a match are kept
  };

  bool Reads(const Expression& expression, std::uint32_t table, bool of_others) const {
    bool reads = false;
    ForEachSlot(expression, [&](std::uint32_t slot) {
      reads = reads || (columns_[slot].table != table) == of_others;
    });
    return reads;
  }

  Status Prepare(std::uint32_t table) {
    Level& level = levels_[table];
    if (level.step->rows == nullptr) return OkStatus();
    const std::size_t rows = level.step->rows->rows.size();
    if (KeepsRightRows(level.step->kind)) level.has_match.resize(rows);
    for (const Expression& condition :
         level.step->links.empty() ? level.step->on : level.step->links) {
      for (std::size_t side = 0; side < 2 && condition.op == Op::kEqual; ++side) {
        const Expression& own = condition.arguments[side];
        const Expression& left = condition.arguments[1 - side];
        if (Reads(own, table, true) || Reads(left, table, false) || left.is_constant()) continue;
        level.own_keys.push_back(&own);
        level.left_keys.push_back(&left);
      }
    }
    if (level.own_keys.empty()) return OkStatus();
    memory_ += rows * (KeyIndex::kBytesPerRow + sizeof(std::uint32_t));
    RETURN_IF_ERROR(CoverMemory(memory_, &lease_));
    level.candidates.resize(rows);
    for (auto row = static_cast<std::uint32_t>(rows); row-- > 0;) {
      RETURN_IF_ERROR(CountPairs(1));
      Fill(level, row);
      const std::optional<std::uint64_t> hash = HashOf(level.own_keys);
      if (!hash) continue;
      level.index.Add(*hash, row);
      level.candidates[row] = 1 + CandidatesFrom(level, level.index.Next(row));
      if (level.example == KeyIndex::kEnd) level.example = row;
    }
    return OkStatus();
  }

  static std::uint32_t CandidatesFrom(const Level& level, std::uint32_t row) {
    if (level.own_keys.empty()) return static_cast<std::uint32_t>(level.step->rows->rows.size());
    return row == KeyIndex::kEnd ? 0 : level.candidates[row];
  }

  // Where the largest groups of keys allow too many pairs, joins the tables before, and adds up the
  // sizes of the groups that their rows meet.
  Status CheckSize() {
    const std::uint64_t pairs = pairs_;
    const Warnings warnings = warnings_;
    double most = 1;
    for (std::size_t table = 0; table < levels_.size(); ++table) {
      const Level& level = levels_[table];
      if (level.step->rows == nullptr || level.step->rows->rows.empty()) continue;
      if (level.step->limit != Query::kNoLimit) continue;  // it may stop at its first candidate
      most *=
          level.own_keys.empty() ? CandidatesFrom(level, 0) : std::ranges::max(level.candidates);
      if (most + static_cast<double>(pairs) < static_cast<double>(max_pairs_)) continue;
      counted_table_ = table;
      RETURN_IF_ERROR(Extend(0, 1));
      pairs_ = pairs;
    }
    counted_table_ = SIZE_MAX;
    warnings_ = warnings;
    return OkStatus();
  }

  // nullopt: a key is null, and equals nothing.
  std::optional<std::uint64_t> HashOf(const std::vector<const Expression*>& keys) {
    scratch_.Clear();
    keys_.clear();
    for (const Expression* key : keys) {
      if (keys_.emplace_back(Evaluate(*key, row_, &scratch_)).is_null()) return std::nullopt;
    }
    return HashOfKeys(keys_);
  }

  // Returns the number of such rows.
  std::uint64_t Fill(const Level& level, std::uint32_t row) {
    const std::vector<Value>& values = level.step->rows->rows[row];
    for (const std::uint32_t slot : level.slots) {
      const std::uint32_t number = columns_[slot].number;
      row_[slot] = number == kRowNumber ? Value::Integer(std::int64_t{row} + 1) : values[number];
    }
    return level.step->is_counted ? static_cast<std::uint64_t>(values.back().integer) : 1;
  }

  Status CountPairs(std::uint64_t pairs) {
    pairs_ += pairs;
    if (pairs_ > max_pairs_) {
      return InvalidArgument("the join compares more than {} million pairs of rows; {}",
                             max_pairs_ / 1'000'000, kAdviceForLargeStage);
    }
    return pairs_ % kPairsPerPoll < pairs && limits_.poll ? limits_.poll() : OkStatus();
  }

  StatusOr<bool> Meets(const std::vector<Expression>& conditions) {
    RETURN_IF_ERROR(CountPairs(1));
    scratch_.Clear();
    return std::ranges::all_of(conditions, [this](const Expression& condition) {
      return Evaluate(condition, row_, &scratch_).is_true();
    });
  }

  // Goes on with the next table if the row meets the conditions of this one, and returns that.
  StatusOr<bool> TryRow(std::size_t table, std::uint64_t count) {
    ASSIGN_OR_RETURN(const bool matches, Meets(levels_[table].step->on));
    if (matches) RETURN_IF_ERROR(Extend(table + 1, count));
    return matches;
  }

  // Both return whether a row has matched.
  StatusOr<bool> JoinRows(std::size_t table, std::uint64_t count) {
    Level& level = levels_[table];
    const bool is_indexed = !level.own_keys.empty();
    std::uint32_t row = 0;
    if (is_indexed) {
      const std::optional<std::uint64_t> hash = HashOf(level.left_keys);
      row = hash ? level.index.First(*hash) : KeyIndex::kEnd;
      if (hash && row == KeyIndex::kEnd) row = level.example;
    }
    if (table == counted_table_) {
      RETURN_IF_ERROR(CountPairs(CandidatesFrom(level, row)));
      return true;
    }
    const JoinStep& step = *level.step;
    bool has_match = false;
    std::uint64_t skipped = 0;
    std::uint64_t taken = 0;
    for (; row < step.rows->rows.size() && taken < step.limit;
         row = is_indexed ? level.index.Next(row) : row + 1) {
      const std::uint64_t repeats = Fill(level, row);
      if (!step.links.empty()) {
        ASSIGN_OR_RETURN(const bool is_linked, Meets(step.links));
        if (!is_linked || skipped++ < step.offset) continue;
        ++taken;
      }
      ASSIGN_OR_RETURN(const bool matches, TryRow(table, count * repeats));
      if (matches && !level.has_match.empty()) level.has_match[row] = true;
      has_match = has_match || matches;
    }
    return has_match;
  }
  StatusOr<bool> JoinMembers(std::size_t table, std::uint64_t count) {
    const Level& level = levels_[table];
    Scratch texts(&warnings_);
    bool has_match = false;
    Members members(Evaluate(*level.step->members, row_, &texts), &texts);
    for (std::int64_t position = 1; members.Next(); ++position) {
      for (const std::uint32_t slot : level.slots) {
        const std::uint32_t number = columns_[slot].number;
        row_[slot] = number == kRowNumber   ? Value::Integer(position)
                     : number == kMemberKey ? Value::Text(members.key())
                                            : members.value();
      }
      ASSIGN_OR_RETURN(const bool matches, TryRow(table, count));
      has_match = has_match || matches;
    }
    return has_match;
  }

  // The row has the columns of the tables before `table`, and stands for `count` rows.
  Status Extend(std::size_t table, std::uint64_t count) {
    if (table == levels_.size()) {
      ++place_.line;
      for (const std::uint32_t slot : random_) row_[slot] = RandomOf(place_);
      if (count == 1) return out_->Add(row_, place_);
      // Most aggregates add a value `count` times.
      if (count >= kPairsPerPoll && limits_.poll) RETURN_IF_ERROR(limits_.poll());
      return out_->AddMany(row_, count);
    }
    const Level& level = levels_[table];
    ASSIGN_OR_RETURN(const bool has_match,
                     level.step->members ? JoinMembers(table, count) : JoinRows(table, count));
    if (has_match || !KeepsLeftRows(level.step->kind)) return OkStatus();
    for (const std::uint32_t slot : level.slots) row_[slot] = Value::Null();
    return Extend(table + 1, count);
  }

  const std::span<const Column> columns_;
  const Limits& limits_;
  Lease lease_;
  std::size_t memory_ = 0;  // of the indexes
  Partial* const out_;
  std::vector<Level> levels_;
  std::vector<std::uint32_t> random_;  // slots
  std::vector<Value> row_;
  std::vector<Value> keys_;
  Place place_;
  std::uint64_t pairs_ = 0;
  std::uint64_t max_pairs_ = 100'000'000;  // more for large tables
  std::size_t counted_table_ = SIZE_MAX;   // within CheckSize: its pairs are counted, not compared
  Warnings warnings_;
  Scratch scratch_{&warnings_};
};

}  // namespace

std::vector<Expression*> ExpressionsOf(JoinStep* step) {
  std::vector<Expression*> all;
  for (Expression& condition : step->on) all.push_back(&condition);
  for (Expression& link : step->links) all.push_back(&link);
  if (step->members) all.push_back(&*step->members);
  return all;
}

StatusOr<Result> ComputeJoin(Query query, std::span<const JoinStep> steps, const Limits& limits) {
  // To the partial result, the joined rows are those of an inner query.
  const std::vector<Column> columns = query.columns;
  const auto inner = std::make_shared<Query>();
  inner->outputs.resize(columns.size());
  query.inner = inner;
  std::vector<std::uint32_t> estimated;
  for (std::uint32_t slot = 0; slot < columns.size(); ++slot) {
    query.columns[slot] = {.source = Column::Source::kResult, .number = slot};
    const Column& column = columns[slot];
    if (column.source != Column::Source::kResult || column.table >= steps.size()) continue;
    const std::shared_ptr<const Result>& rows = steps[column.table].rows;
    if (rows != nullptr && std::ranges::binary_search(rows->estimated, column.number)) {
      estimated.push_back(slot);
    }
  }
  Partial partial(&query, limits);
  ASSIGN_OR_RETURN(Warnings warnings, JoinRun(columns, steps, limits, &partial).Run());
  for (const JoinStep& step : steps) {
    std::vector<Expression> conditions = step.on;
    conditions.insert(conditions.end(), step.links.begin(), step.links.end());
    for (const Expression& condition : conditions) {
      ForEachSlot(condition, [&](std::uint32_t slot) {
        if (!std::ranges::binary_search(estimated, slot)) return;
        warnings.Add(
            "the rows were chosen, grouped, or ordered by an estimate, such as an approximate "
            "count or percentile");
      });
    }
  }
  partial.Inherit(warnings, estimated);
  return partial.Finish();
}

}  // namespace carillon::sql
