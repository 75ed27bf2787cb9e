#include "query/stages/join_parts.h"

#include <algorithm>
#include <atomic>
#include <optional>
#include <utility>

#include "query/stages/keyed_parts.h"

namespace carillon::sql {
namespace {

// For each table, the slot that has the key, if the table has it.
using JoinKey = std::vector<std::optional<std::uint32_t>>;

std::size_t FirstTableOf(const JoinKey& key) {
  return static_cast<std::size_t>(
      std::ranges::find_if(key, [](const auto& slot) { return slot.has_value(); }) - key.begin());
}

class DividedJoin {
 public:
  DividedJoin(PartRunner* runner, std::vector<Column> columns, std::vector<JoinedTable> tables)
      : runner_(runner), columns_(std::move(columns)) {
    for (JoinedTable& table : tables) {
      steps_.push_back(std::move(table.step));
      rows_.push_back(std::move(table.rows));
    }
    ChooseDivision();
  }

  // RowStream::keys of the joined rows.
  std::vector<std::uint32_t> KeysOfParts() const {
    if (divided_.empty() || NeedsLastPart()) return {};
    const std::size_t first = divided_[0];
    for (std::size_t table = first + 1; table < steps_.size(); ++table) {
      if (KeepsRightRows(steps_[table].kind)) return {};
    }
    std::vector<std::uint32_t> slots;
    for (const std::uint32_t number : keys_.empty() ? inputs_[0].stream.keys : inputs_[0].keys) {
      const auto column =
          std::ranges::find(columns_, Column{.source = Column::Source::kResult,
                                             .number = number,
                                             .table = static_cast<std::uint32_t>(first)});
      if (column == columns_.end()) return {};
      slots.push_back(static_cast<std::uint32_t>(column - columns_.begin()));
    }
    return slots;
  }

  Status Read(const Demand& demand) const {
    TableJoin join(columns_, steps_, divided_, &runner_->limits());
    for (std::size_t table = 0; table < rows_.size(); ++table) {
      if (rows_[table] == nullptr || std::ranges::count(divided_, table) > 0) continue;
      RETURN_IF_ERROR(rows_[table]->Load(demand.in_order));
      ASSIGN_OR_RETURN(FlatRows rows, rows_[table]->Unpack());
      RETURN_IF_ERROR(join.SetWholeTable(table, std::move(rows), runner_->warnings()));
    }
    std::atomic<bool> was_only = false;
    const auto compute = [&](const Part& part, std::span<FlatRows> inputs, PartSink* sink) {
      if (part.is_only) was_only = true;
      return join.Compute(part.is_only ? TableJoin::Share::kAll : TableJoin::Share::kSome, inputs,
                          part.warnings, sink);
    };
    if (divided_.empty()) {
      return runner_->RunOnly(demand, [&](std::size_t, const Part& part, PartSink* sink) {
        return compute(part, {}, sink);
      });
    }
    RETURN_IF_ERROR(join.Prepare());
    ASSIGN_OR_RETURN(std::uint64_t parts,
                     keys_.empty()
                         ? ComputeEachPart(runner_, inputs_[0], demand.in_order, demand, compute)
                         : ComputeByKey(runner_, inputs_, demand.in_order, demand, compute));
    if (was_only || !NeedsLastPart()) return OkStatus();
    const std::size_t no_bytes = 0;
    return runner_->RunSome(
        demand, {&no_bytes, 1}, &parts, [&](std::size_t, const Part& part, PartSink* sink) {
          std::vector<FlatRows> none(divided_.size());
          return join.Compute(TableJoin::Share::kUnmatched, none, part.warnings, sink);
        });
  }

 private:
  static constexpr std::uint64_t kUnknownBytes = std::uint64_t{1} << 50;

  // Whether an outer join keeps rows that all parts have, so that only the end shows their matches.
  bool NeedsLastPart() const {
    bool needs = KeepsLeftRows(steps_[divided_[0]].kind);
    for (std::size_t table = divided_[0]; table < steps_.size(); ++table) {
      needs =
          needs || (KeepsRightRows(steps_[table].kind) && std::ranges::count(divided_, table) == 0);
    }
    return needs;
  }

  // The bytes that dividing the table saves; 0 for a small one.
  std::uint64_t WeightOf(std::size_t table) const {
    const Spool* const rows = rows_[table].get();
    if (rows == nullptr) return 0;
    if (!rows->is_complete()) return kUnknownBytes;
    return rows->unpacked_bytes() > runner_->sizes().whole ? rows->unpacked_bytes() : 0;
  }
  std::uint64_t WeightOfKey(const JoinKey& key) const {
    std::uint64_t weight = 0;
    for (std::size_t table = 0; table < key.size(); ++table)
      weight += key[table] ? WeightOf(table) : 0;
    return weight;
  }

  // Follows the equalities from `slot` to later tables.
  JoinKey KeyFrom(std::uint32_t slot) const {
    JoinKey key(steps_.size());
    key[columns_[slot].table] = slot;
    for (std::size_t table = columns_[slot].table + 1; table < steps_.size(); ++table) {
      for (const Expression& condition : steps_[table].conditions()) {
        for (std::size_t side = 0; side < 2 && condition.op == Op::kEqual; ++side) {
          const Expression& own = condition.arguments[side];
          const Expression& other = condition.arguments[1 - side];
          if (rows_[table] != nullptr && !key[table] && own.op == Op::kSlot &&
              other.op == Op::kSlot && columns_[own.slot].table == table &&
              key[columns_[other.slot].table] == other.slot) {
            key[table] = own.slot;
          }
        }
      }
    }
    return key;
  }

  // The LIMIT of a linked table applies to all its rows for an outer row, which must therefore be
  // in one part.
  bool CanBeFirstDivided(std::size_t table) const {
    return table < rows_.size() && rows_[table] != nullptr && steps_[table].links.empty();
  }

  // The keys that connect the largest tables.
  std::vector<JoinKey> BestKeys() const {
    const auto rank = [this](const JoinKey& key) {
      return std::pair(WeightOfKey(key), key.size() - FirstTableOf(key));
    };
    const auto has_key = [](const std::optional<std::uint32_t>& slot) { return slot.has_value(); };
    std::vector<JoinKey> best;
    for (std::uint32_t slot = 0; slot < columns_.size(); ++slot) {
      if (!CanBeFirstDivided(columns_[slot].table)) continue;
      JoinKey key = KeyFrom(slot);
      if (std::ranges::count_if(key, has_key) < 2) continue;
      if (!best.empty() && rank(key) > rank(best[0])) best.clear();
      if (best.empty() || std::ranges::equal(key, best[0], {}, has_key, has_key)) {
        best.push_back(std::move(key));
      }
    }
    return best;
  }

  void ChooseDivision() {
    constexpr double kMaxRowsBefore = 1000;  // each part is joined with all of them
    std::size_t largest = 0;
    std::uint64_t weight = 0;
    for (std::size_t table = 0; table < rows_.size(); ++table) {
      if (!CanBeFirstDivided(table) || WeightOf(table) <= weight) continue;
      largest = table;
      weight = WeightOf(table);
    }
    double rows_before = 1;
    for (std::size_t table = 0; table < largest; ++table) {
      if (rows_[table] != nullptr) rows_before *= static_cast<double>(rows_[table]->rows());
    }
    std::vector<JoinKey> keys = BestKeys();
    // One index of the second table is cheaper than a search in each of its parts.
    if (keys.empty() && rows_.size() == 2 && rows_before > kMaxRowsBefore &&
        weight <= runner_->sizes().memory / 2) {
      largest = 0;
      weight = WeightOf(0);
    }
    const std::uint64_t of_keys = keys.empty() ? 0 : WeightOfKey(keys[0]);
    if (of_keys < weight || (of_keys == weight && rows_before <= kMaxRowsBefore) || of_keys == 0) {
      if (weight == 0) return;
      divided_ = {largest};
      inputs_ = {{.stream = rows_[largest]->Stream(Spool::Replay::kIfLoaded)}};
      return;
    }
    keys_ = std::move(keys);
    for (std::size_t table = 0; table < rows_.size(); ++table) {
      if (!keys_[0][table]) continue;
      divided_.push_back(table);
      KeyedRows& input = inputs_.emplace_back();
      input.stream = rows_[table]->Stream(WeightOf(table) > 0 ? Spool::Replay::kDraining
                                                              : Spool::Replay::kIfLoaded);
      for (const JoinKey& key : keys_) input.keys.push_back(columns_[*key[table]].number);
    }
  }

  PartRunner* const runner_;
  const std::vector<Column> columns_;
  std::vector<JoinStep> steps_;
  std::vector<std::shared_ptr<Spool>> rows_;
  std::vector<std::size_t> divided_;  // tables, ascending
  std::vector<KeyedRows> inputs_;     // of those tables
  std::vector<JoinKey> keys_;         // empty: the only divided table keeps its parts
};

}  // namespace

RowStream JoinOf(PartRunner* runner, std::vector<Column> columns, std::vector<JoinedTable> tables) {
  const std::size_t width = columns.size();
  const auto join =
      std::make_shared<const DividedJoin>(runner, std::move(columns), std::move(tables));
  return {.width = width, .keys = join->KeysOfParts(), .read = [join](const Demand& demand) {
            return join->Read(demand);
          }};
}

}  // namespace carillon::sql
