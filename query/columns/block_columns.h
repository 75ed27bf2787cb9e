#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "query/columns/column_file.h"
#include "query/columns/derived_columns.h"
#include "query/columns/row_classes.h"
#include "query/columns/value_vector.h"
#include "query/plan/query.h"
#include "query/result/top_rows.h"

namespace carillon::sql {

// The numbers of some rows of a block, ascending.
using RowSpan = std::span<const std::uint32_t>;

// Gives a query access to the columns that it needs in one block of a column file. It reads a
// column when it is first needed, and of a column's dictionary only the pages that the requested
// rows use. Errors: those of ColumnValues. One caller at a time.
class BlockColumns {
 public:
  // The slots that an expression reads. A slot is the index of one of the query's input columns.
  struct Inputs {
    std::vector<std::uint32_t> slots;
    bool ignores_fractions = false;  // the start of the second can stand in for `time`
  };
  // Describes an input column whose values are all numbers, or all times. They are stored as
  // unsigned integers, which `scale` maps to the values.
  struct Numbers {
    NumberScale scale;
    std::uint64_t least = 0;  // bounds of the numbers other than 0
    std::uint64_t greatest = 0;
  };

  // All four arguments outlive this object.
  BlockColumns(const Query* query, const ColumnBlock* block, const BlockFields* fields,
               const ReadPart* read);

  // Computes the input columns of `expression` that the block does not store but can derive from
  // stored columns, such as an element of an array. Requires: `expression` is part of the query,
  // and later calls of any function of this object pass only subsets of `rows`.
  Status Derive(const Expression& expression, RowSpan rows);
  // Sets the values of an input column with the source kResult, which the caller computes.
  void SetResult(std::uint32_t slot, ColumnValues values) {
    slots_[slot].values = std::move(values);
  }
  // Whether the block has the values of all input columns (slots) that `expression` reads. InputsOf
  // and all functions that take a slot, except FieldOf, require that.
  bool Has(const Expression& expression) const;
  Inputs InputsOf(const Expression& expression) const;
  // Why the block has no values for the query's input column number `slot`. kNothing: it has them.
  // kLeftOut: the block was built without a needed column. kImpossible: no column can hold them.
  enum class Lack : std::uint8_t { kNothing, kLeftOut, kImpossible };
  Lack LackOf(std::uint32_t slot) const;
  // Checks which of the query's fields occur in `rows`, for the warning about fields that no event
  // has. Skips the fields that `known` records as found. Call it before the other functions.
  Status FindMissingFields(RowSpan rows, const Warnings& known);
  // Returns the ids (FieldIdOf) of the query's fields that occur in none of the rows that were
  // passed to FindMissingFields, as far as the columns show.
  std::vector<std::uint32_t> MissingFields() const;

  // Opens the column of the query's input number `slot`. Reads only the column's header, not its
  // values. Null: the block has no column for this input.
  StatusOr<ColumnValues*> FieldOf(std::uint32_t slot);
  // Opens the column of the query's input number `slot` for ColumnValues::Find, which misses no
  // matching row. Works even if the block stores only the column's filters, such as Bloom filters,
  // and not its values. Null: there is no column to search.
  StatusOr<ColumnValues*> FiltersOf(std::uint32_t slot);
  // Returns the scale and the bounds of the query's input column number `slot`, and reads only the
  // column's header for that. nullopt: the column is not stored as numbers or times.
  StatusOr<std::optional<Numbers>> NumbersOf(std::uint32_t slot);
  // Returns the stored integer of input column `slot` for each row of the block. NumbersOf returns
  // the scale that maps these integers to values. Requires: NumbersOf(slot) has a value.
  StatusOr<std::span<const std::uint64_t>> LoadNumbers(std::uint32_t slot);
  // Returns the event time of each row of the block, as an integer that time_scale() maps to a
  // timestamp.
  StatusOr<std::span<const std::uint64_t>> LoadTimes();
  NumberScale time_scale() const;

  // Reads the values of the input columns `inputs` in `rows`. Call it before Classify or Fill.
  Status Load(const Inputs& inputs, RowSpan rows);
  // Loads all rows of every column that `expression` uses, so that later calls for it read nothing
  // from the file.
  Status LoadAll(const Expression& expression);
  RowClasses Classify(const Inputs& inputs, RowSpan rows) const;
  // Returns the input row for Evaluate, in which the columns of `inputs` have their values from the
  // block's row `row`. The result is valid until the next call.
  std::span<const Value> Fill(const Inputs& inputs, std::uint32_t row);
  // Returns the value of the query's input column number `slot` in each of `rows`, which need not
  // be sorted.
  std::vector<Value> ValuesOf(std::uint32_t slot, std::span<const std::uint32_t> rows) const;

  // The index of the row's chunk in the block. Requires: LoadChunks.
  std::uint32_t ChunkOf(std::uint32_t row) const { return chunks_[row]; }
  Place PlaceOf(std::uint32_t row) const;
  void LoadChunks();

 private:
  struct Slot {
    FieldPlace place;
    std::optional<ColumnValues> values;
    bool was_derived = false;  // Derive has run for the slot, even if without success
    bool is_left_out = false;
    bool is_missing = false;
  };
  StoredBlock stored() const { return {.block = block_, .fields = fields_, .read = read_}; }
  bool HasStandIns(std::uint32_t slot) const {
    return SourceOf(slot) == Column::Source::kEvent ||
           slots_[slot].place.kind == FieldPlace::Kind::kObjects;
  }
  // Whether input column `slot` is a field, the whole event, or a result, so that FieldOf has its
  // values. The other inputs, such as the time and the parts of the chunk key, are not fields.
  bool IsOfEvent(std::uint32_t slot) const {
    return SourceOf(slot) == Column::Source::kField || SourceOf(slot) == Column::Source::kEvent ||
           SourceOf(slot) == Column::Source::kResult;
  }
  Column::Source SourceOf(std::uint32_t slot) const { return query_->columns[slot].source; }
  const ColumnBlock::Chunk& ChunkAt(std::uint32_t row) const {
    return block_->chunks[chunks_[row]];
  }
  Value At(std::uint32_t slot, std::uint32_t row) const;
  Value SecondAt(std::uint32_t row) const;

  const Query* const query_;
  const ColumnBlock* const block_;
  const BlockFields* const fields_;
  const ReadPart* const read_;
  std::uint64_t first_epoch_ = UINT64_MAX;
  std::uint64_t last_epoch_ = 0;
  std::vector<Slot> slots_;
  std::vector<Value> row_;
  std::size_t searched_rows_ = 0;  // by FindMissingFields
  // These are empty until they are needed.
  std::optional<MemberReads> member_reads_;
  std::vector<ChunkKey> names_;        // of the block, as queries show them
  std::vector<std::uint32_t> chunks_;  // of each row
  std::vector<std::uint64_t> times_;   // of each row
};

}  // namespace carillon::sql
