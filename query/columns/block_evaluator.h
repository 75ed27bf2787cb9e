#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "query/columns/block_columns.h"
#include "query/columns/shortcuts.h"
#include "query/columns/value_vector.h"
#include "query/result/partial.h"

namespace carillon::sql {

// Computes expressions for many rows of a block at once, with the same results as Evaluate gives
// row by row. It calls Evaluate only once for rows with equal inputs, and compares numbers with
// constants as integers.
//
// A warning states how many rows it concerns, and the caller may still discard results and scan
// some chunks as JSON, which would count their rows twice. So the evaluator only records the rows
// that raise a warning, and ReportWarnings evaluates them again.
//
// Requires: BlockColumns::Has is true for every expression. Errors: those of BlockColumns and
// Partial::Poll. One caller at a time.
class BlockEvaluator {
 public:
  // The memory budget, in bytes, for all results of Compute that a caller holds at once.
  static constexpr std::size_t kRoom = 32 << 20;

  // `columns` and `partial` outlive the evaluator.
  BlockEvaluator(BlockColumns* columns, Partial* partial, Shortcuts shortcuts)
      : columns_(columns), partial_(partial), shortcuts_(shortcuts) {}

  // The positions in `rows` at which `condition` is true.
  StatusOr<std::vector<std::uint32_t>> Select(const Expression& condition, RowSpan rows);
  // Keeps the rows in which `condition` is true.
  Status Narrow(const Expression& condition, std::vector<std::uint32_t>* rows);
  // Evaluates `expression` in `rows`, and subtracts the result's size in bytes from `*room`.
  // nullopt: the result does not fit into `*room`.
  StatusOr<std::optional<ValueVector>> Compute(const Expression& expression, RowSpan rows,
                                               std::size_t* room);
  // Evaluates `expression` in `rows` for a caller that only needs to know where it is null: other
  // values may be replaced by true. Subtracts the result's bytes from `*room`; nullopt: no room.
  StatusOr<std::optional<ValueVector>> ComputePresence(const Expression& expression, RowSpan rows,
                                                       std::size_t* room);

  // If `expression` reads exactly one input column, and that column is dictionary-encoded, returns
  // the column. Otherwise returns null.
  StatusOr<ColumnValues*> DictionaryOf(const Expression& expression);

  // The number of notes. A note records an expression and the rows in which it raised warnings,
  // until ReportWarnings adds these to the query's result.
  std::size_t notes() const { return notes_.size(); }
  std::size_t BytesOfNotes() const;
  // Forgets the warnings that were recorded since notes() returned `size`, so that ReportWarnings
  // does not report them.
  void DropNotes(std::size_t size) { notes_.resize(size); }
  // Adds the warnings that the evaluations so far have raised to the query's partial result. Skips
  // the rows of `except_chunks`, which are sorted indexes of the block's chunks.
  Status ReportWarnings(std::span<const std::uint32_t> except_chunks);

 private:
  // A condition's value in one row: kFalse, kTrue, or kUnknown, perhaps with the bit kWarns.
  // kUntested marks a dictionary word for which the condition has not been evaluated.
  enum Truth : std::uint8_t { kFalse = 0, kTrue = 1, kUnknown = 2, kWarns = 4, kUntested = 8 };
  using Truths = std::vector<std::uint8_t>;
  // Whether the caller needs to tell null from false.
  enum class Nulls : std::uint8_t { kExact, kMayBeFalse };
  struct Note {
    const Expression* expression = nullptr;
    std::vector<std::uint32_t> rows;
  };

  static std::uint8_t TruthOf(const Value& value, bool warns);
  // Calls Test, and notes the rows that raise a warning.
  StatusOr<Truths> TestAndNote(const Expression& condition, RowSpan rows);
  StatusOr<Truths> Test(const Expression& condition, RowSpan rows, Nulls nulls);
  StatusOr<Truths> TestLogic(const Expression& condition, RowSpan rows, Nulls nulls);
  StatusOr<Truths> TestByClasses(const Expression& condition, RowSpan rows);
  // Evaluates `condition` in `rows` of the dictionary-encoded column `words`, at most once for each
  // dictionary entry. `of_words`: the result for each entry's code, or kUntested if it is unknown.
  StatusOr<Truths> TestByCodes(const Expression& condition, ColumnValues* words, Truths of_words,
                               RowSpan rows);
  StatusOr<std::uint8_t> TestWord(const Expression& condition, std::uint32_t slot,
                                  const Value& word);
  // Fast paths for evaluating a condition in `rows`. Each returns nullopt if it does not apply to
  // the condition or to the column's encoding; the caller then tries another way.
  StatusOr<std::optional<Truths>> TestByFewWords(const Expression& condition, RowSpan rows,
                                                 Nulls nulls);
  StatusOr<std::optional<Truths>> TestBySearch(const Expression& condition, RowSpan rows,
                                               Nulls nulls);
  StatusOr<std::optional<Truths>> TestByRange(const Expression& condition, RowSpan rows,
                                              Nulls nulls);
  StatusOr<std::optional<Truths>> TestIsNull(const Expression& operand, RowSpan rows);

  // A numeric column, with a scale that maps its stored integers directly to the values of an
  // expression such as `column * 2 + 1`.
  struct ScaledColumn {
    std::uint32_t slot = 0;
    BlockColumns::Numbers numbers;
  };
  StatusOr<std::optional<ScaledColumn>> ScaledColumnOf(const Expression& expression);
  StatusOr<std::optional<ValueVector>> ComputeSlot(const Expression& slot, RowSpan rows,
                                                   std::size_t* room);

  // Groups `rows` into classes: rows with equal values in all columns that `expression` reads.
  // Evaluates `expression` once for each class, and calls `visit(value, warns)` with the result and
  // whether it raised a warning, until `visit` returns false.
  template <typename Visit>
  StatusOr<RowClasses> ForEachClass(const Expression& expression, RowSpan rows, const Visit& visit);
  Status AddNote(const Expression& expression, std::vector<std::uint32_t> rows);

  BlockColumns* const columns_;
  Partial* const partial_;
  const Shortcuts shortcuts_;
  std::vector<Value> row_;  // for TestWord
  std::vector<Note> notes_;
  Warnings trial_;  // only shows whether an evaluation warns
  Scratch scratch_{&trial_};
};

// The elements of `rows` at `positions`.
std::vector<std::uint32_t> RowsAt(RowSpan rows, std::span<const std::uint32_t> positions);

}  // namespace carillon::sql
