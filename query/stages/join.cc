#include "query/stages/join.h"

#include <algorithm>
#include <utility>

#include "query/result/result_memory.h"
#include "query/result/too_large.h"
#include "query/stages/row_sort.h"
#include "query/stages/select_stream.h"
#include "query/values/compound.h"
#include "query/values/lookup_table.h"

namespace carillon::sql {

// The rows of a table, and their index. Its positions count in the order of JoinStep::order.
struct IndexedTable {
  FlatRows rows;
  std::vector<std::uint32_t> sorted = {};  // the row at each position; empty: they are the same
  KeyIndex index = {};
  // A position of the index that has no Next. Keys that the index lacks are compared with it, for
  // the warning if they have a wrong type.
  std::uint32_t example = KeyIndex::kEnd;
  std::vector<std::uint32_t> candidates =
      {};  // of each position: itself and those that follow by Next
  std::uint32_t most_candidates = 0;
  Lease lease = {};
};

// Computes one part of a join.
class JoinRun {
 public:
  JoinRun(TableJoin* join, TableJoin::Share share)
      : join_(*join),
        columns_(join->columns_),
        limits_(*join->limits_),
        share_(share),
        row_(columns_.size()) {
    for (std::uint32_t table = 0; table < join->steps_.size(); ++table) {
      levels_.push_back({.step = &join->steps_[table], .table = join->whole_[table]});
      FindKeys(table);
    }
    for (std::uint32_t slot = 0; slot < columns_.size(); ++slot) {
      if (columns_[slot].table < levels_.size())
        levels_[columns_[slot].table].slots.push_back(slot);
    }
    if (share != TableJoin::Share::kAll) first_divided_ = join->divided_[0];
  }

  StatusOr<std::shared_ptr<const IndexedTable>> SetTable(std::size_t table, FlatRows rows) {
    Level& level = levels_[table];
    const auto indexed = std::make_shared<IndexedTable>(IndexedTable{.rows = std::move(rows)});
    level.table = indexed;
    const std::size_t size = indexed->rows.size();
    join_.rows_ += size;
    std::vector<SortKey> order = level.step->order;
    for (SortKey& key : order) {
      if (key.value.op == Op::kSlot) key.value.slot = columns_[key.value.slot].number;
    }
    if (!order.empty()) {
      ASSIGN_OR_RETURN(indexed->sorted,
                       SortRows(indexed->rows, order, order[0].descending, limits_));
      CheckOrderOfRows(indexed->rows, order, indexed->sorted, &warnings_);
    }
    if (level.own_keys.empty()) return level.table;
    indexed->lease = Lease(limits_.budget);
    RETURN_IF_ERROR(
        CoverMemory(size * (KeyIndex::kBytesPerRow + sizeof(std::uint32_t)), &indexed->lease));
    indexed->candidates.resize(size);
    Poller poller(&limits_);
    for (auto row = static_cast<std::uint32_t>(size); row-- > 0;) {
      RETURN_IF_ERROR(poller.Step());
      Fill(level, row);
      const std::optional<std::uint64_t> hash = HashOf(level.own_keys);
      if (!hash) continue;
      indexed->index.Add(*hash, row);
      indexed->candidates[row] = 1 + CandidatesFrom(level, indexed->index.Next(row));
      indexed->most_candidates = std::max(indexed->most_candidates, indexed->candidates[row]);
      if (indexed->example == KeyIndex::kEnd) indexed->example = row;
    }
    return level.table;
  }

  // `out` may be null if a divided table has no rows, under Share::kSome.
  Status Run(std::span<FlatRows> divided, PartSink* out) {
    constexpr std::uint64_t kLeastMaxPairs = 100'000'000;
    constexpr std::uint64_t kMaxPairsPerRow = 50;
    out_ = out;
    for (std::size_t i = 0; i < divided.size(); ++i) {
      RETURN_IF_ERROR(SetTable(join_.divided_[i], std::move(divided[i])).status());
    }
    max_pairs_ = std::max(kLeastMaxPairs, join_.rows_ * kMaxPairsPerRow);
    const std::uint64_t earlier_pairs = pairs_ = join_.pairs_;
    RETURN_IF_ERROR(CheckSize());
    for (Level& level : levels_) {
      if (KeepsRightRows(level.step->kind)) level.has_match.resize(level.size());
    }
    left_rows_ = 0;
    RETURN_IF_ERROR(Extend(0, 1));
    for (std::size_t table = 0; table < levels_.size(); ++table)
      RETURN_IF_ERROR(AddUnmatched(table));
    join_.pairs_ += pairs_ - earlier_pairs;
    return OkStatus();
  }

  std::size_t left_rows() const { return left_rows_; }
  const Warnings& warnings() const { return warnings_; }

  // Returns the slots that have estimates, and warns of conditions that read them.
  std::vector<std::uint32_t> EstimatedSlots() {
    std::vector<std::uint32_t> estimated;
    for (const Level& level : levels_) {
      for (const std::uint32_t slot : level.slots) {
        if (level.table != nullptr &&
            std::ranges::binary_search(level.table->rows.estimated(), columns_[slot].number)) {
          AddEstimated({&slot, 1}, &estimated);
        }
      }
    }
    for (std::size_t table = 0; table < levels_.size() && !estimated.empty(); ++table) {
      JoinStep step = *levels_[table].step;
      step.members.reset();
      for (const Expression* condition : ExpressionsOf(&step)) {
        ForEachSlot(*condition, [&](std::uint32_t slot) {
          if (!std::ranges::binary_search(estimated, slot)) return;
          warnings_.Add(
              "the rows were chosen, grouped, or ordered by an estimate, such as an approximate "
              "count or percentile");
        });
      }
    }
    return estimated;
  }

 private:
  static constexpr std::uint64_t kPairsPerPoll = 1024;

  struct Level {
    const JoinStep* step = nullptr;
    std::shared_ptr<const IndexedTable> table = {};  // null with JoinStep::members
    std::vector<std::uint32_t> slots = {};
    std::vector<const Expression*> own_keys = {};
    std::vector<const Expression*> left_keys = {};  // that must equal them
    std::vector<bool> has_match = {};               // of each row, if rows without a match are kept

    std::uint32_t size() const { return static_cast<std::uint32_t>(table->rows.size()); }
  };

  bool Reads(const Expression& expression, std::uint32_t table, bool of_others) const {
    bool reads = false;
    ForEachSlot(expression, [&](std::uint32_t slot) {
      reads = reads || (columns_[slot].table != table) == of_others;
    });
    return reads;
  }

  void FindKeys(std::uint32_t table) {
    Level& level = levels_[table];
    for (const Expression& condition : level.step->conditions()) {
      for (std::size_t side = 0; side < 2 && condition.op == Op::kEqual; ++side) {
        const Expression& own = condition.arguments[side];
        const Expression& left = condition.arguments[1 - side];
        if (Reads(own, table, true) || Reads(left, table, false) || left.is_constant()) continue;
        level.own_keys.push_back(&own);
        level.left_keys.push_back(&left);
      }
    }
  }

  static std::uint32_t CandidatesFrom(const Level& level, std::uint32_t row) {
    if (level.own_keys.empty()) return level.size();
    return row == KeyIndex::kEnd ? 0 : level.table->candidates[row];
  }

  // Of a RIGHT or FULL join.
  Status AddUnmatched(std::size_t table) {
    const Level& level = levels_[table];
    TableJoin::Flags& in_any_part = join_.matches_of_tables_[table];
    const bool is_shared = share_ != TableJoin::Share::kAll && !in_any_part.empty();
    for (std::uint32_t row = 0; row < level.has_match.size(); ++row) {
      if (is_shared && level.has_match[row]) in_any_part[row] = true;
      if (level.has_match[row] ||
          (is_shared && (share_ == TableJoin::Share::kSome || in_any_part[row])))
        continue;
      std::ranges::fill(row_, Value::Null());
      RETURN_IF_ERROR(Extend(table + 1, Fill(level, row)));
    }
    return OkStatus();
  }

  // Whether the row before the first divided table has a match, or may have one in another part.
  // All parts meet the same such rows in the same order.
  bool MayMatchInSomePart(bool has_match) {
    if (counted_table_ != SIZE_MAX) return true;
    const std::size_t row = left_rows_++;
    if (share_ == TableJoin::Share::kUnmatched) return join_.matches_of_left_[row];
    if (has_match) join_.matches_of_left_[row] = true;
    return true;
  }

  // Where the largest groups of keys allow too many pairs, joins the tables before, and adds up the
  // sizes of the groups that their rows meet.
  Status CheckSize() {
    const std::uint64_t pairs = pairs_;
    const Warnings warnings = warnings_;
    double most = 1;
    for (std::size_t table = 0; table < levels_.size(); ++table) {
      const Level& level = levels_[table];
      if (level.table == nullptr || level.size() == 0) continue;
      if (level.step->limit != Query::kNoLimit) continue;  // it may stop at its first candidate
      most *= level.own_keys.empty() ? level.size() : level.table->most_candidates;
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
    const IndexedTable& table = *level.table;
    const std::span<const Value> values =
        table.rows[table.sorted.empty() ? row : table.sorted[row]];
    for (const std::uint32_t slot : level.slots) row_[slot] = values[columns_[slot].number];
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
      row = hash ? level.table->index.First(*hash) : KeyIndex::kEnd;
      if (hash && row == KeyIndex::kEnd) row = level.table->example;
    }
    if (table == counted_table_) {
      RETURN_IF_ERROR(CountPairs(CandidatesFrom(level, row)));
      return true;
    }
    const JoinStep& step = *level.step;
    bool has_match = false;
    std::uint64_t skipped = 0;
    std::uint64_t taken = 0;
    for (; row < level.size() && taken < step.limit;
         row = is_indexed ? level.table->index.Next(row) : row + 1) {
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
    if (table == levels_.size()) return out_->Add(row_, count);
    const Level& level = levels_[table];
    ASSIGN_OR_RETURN(const bool has_match,
                     level.step->members ? JoinMembers(table, count) : JoinRows(table, count));
    if (!KeepsLeftRows(level.step->kind)) return OkStatus();
    if (table == first_divided_ ? MayMatchInSomePart(has_match) : has_match) return OkStatus();
    for (const std::uint32_t slot : level.slots) row_[slot] = Value::Null();
    return Extend(table + 1, count);
  }

  TableJoin& join_;
  const std::span<const Column> columns_;
  const Limits& limits_;
  const TableJoin::Share share_;
  PartSink* out_ = nullptr;
  std::vector<Level> levels_;
  std::vector<Value> row_;
  std::vector<Value> keys_;
  std::size_t first_divided_ = SIZE_MAX;  // unless this is the only part
  std::size_t left_rows_ = 0;             // that have come to that table
  std::uint64_t pairs_ = 0;               // with those of earlier parts
  std::uint64_t max_pairs_ = 0;
  std::size_t counted_table_ = SIZE_MAX;  // within CheckSize: its pairs are counted, not compared
  Warnings warnings_;
  Scratch scratch_{&warnings_};
};

std::vector<Expression*> ExpressionsOf(JoinStep* step) {
  std::vector<Expression*> all;
  for (Expression& condition : step->on) all.push_back(&condition);
  for (Expression& link : step->links) all.push_back(&link);
  for (SortKey& key : step->order) all.push_back(&key.value);
  if (step->members) all.push_back(&*step->members);
  return all;
}

TableJoin::TableJoin(std::span<const Column> columns, std::span<const JoinStep> steps,
                     std::span<const std::size_t> divided, const Limits* limits)
    : columns_(columns),
      steps_(steps),
      divided_(divided),
      limits_(limits),
      whole_(steps.size()),
      matches_of_tables_(steps.size()) {}

Status TableJoin::SetWholeTable(std::size_t table, FlatRows rows, Warnings* warnings) {
  if (!divided_.empty() && table > divided_[0] && KeepsRightRows(steps_[table].kind)) {
    matches_of_tables_[table] = Flags(rows.size());
  }
  JoinRun run(this, Share::kAll);
  ASSIGN_OR_RETURN(whole_[table], run.SetTable(table, std::move(rows)));
  warnings->Merge(run.warnings());
  return OkStatus();
}

Status TableJoin::Prepare() {
  if (!KeepsLeftRows(steps_[divided_[0]].kind)) return OkStatus();
  std::vector<FlatRows> none(divided_.size());
  JoinRun run(this, Share::kSome);
  RETURN_IF_ERROR(run.Run(none, nullptr));
  matches_of_left_ = Flags(run.left_rows());
  return OkStatus();
}

Status TableJoin::Compute(Share share, std::span<FlatRows> divided, Warnings* warnings,
                          PartSink* sink) {
  JoinRun run(this, share);
  RETURN_IF_ERROR(run.Run(divided, sink));
  const std::vector<std::uint32_t> estimated = run.EstimatedSlots();
  warnings->Merge(run.warnings());
  return sink->End(estimated);
}

}  // namespace carillon::sql
