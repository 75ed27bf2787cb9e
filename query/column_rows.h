#pragma once

#include <algorithm>
#include <deque>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "query/column_scan.h"
#include "query/column_values.h"

// The inside of ColumnScan; only column_scan.cc includes it.
namespace carillon::sql {

// The rows of a block that still count, and what the query's expressions are for them.
class ColumnScan::Rows {
 public:
  Rows(const ColumnScan& scan, const ColumnBlock& block, std::span<const Chunk> chunks)
      : scan_(scan), query_(*scan.query_), partial_(scan.partial_), block_(block) {
    row_.resize(query_.columns.size());
    slots_.resize(query_.columns.size());
    for (std::size_t i = 0; i < slots_.size(); ++i) {
      if (query_.columns[i].source != Column::Source::kField) continue;
      slots_[i].place = Find(block, query_.columns[i].path);
    }
    std::uint32_t first = 0;
    std::size_t place = 0;
    for (const Chunk& chunk : chunks) {
      for (; place < chunk.place; ++place) first += block.chunks[place].events;
      parts_.push_back({.chunk = chunk, .first = first});
    }
  }

  bool empty() const {
    return std::all_of(parts_.begin(), parts_.end(),
                       [](const Part& part) { return part.begin == part.end; });
  }

  Status Select();
  // Whether the events themselves are needed for the rows that are left.
  bool NeedsEvents() const;
  std::vector<Chunk> Left() const {
    std::vector<Chunk> left;
    for (const Part& part : parts_) {
      if (part.begin != part.end) left.push_back(part.chunk);
    }
    return left;
  }
  // Reads what Add needs.
  Status Load();
  // Hands over the warnings, but for those of the chunks that are left to be read as events.
  void ReportWarnings(bool leaves_chunks) const {
    for (const Part& part : parts_) {
      if (!leaves_chunks || part.begin == part.end) partial_->warnings()->Merge(part.warnings);
    }
    partial_->warnings()->Merge(warnings_);
  }
  Status Add() {
    RETURN_IF_ERROR(query_.groups && MakeLanes() ? AddToGroups() : AddEach());
    return stopped_;
  }

 private:
  struct Part {
    Chunk chunk;
    std::uint32_t first = 0;  // row of the block
    std::size_t begin = 0;    // of rows_
    std::size_t end = 0;
    Warnings warnings = {};  // of the conditions
  };
  struct Slot {
    FieldPlace place;
    std::optional<ColumnValues> values;
  };
  // An expression over the rows, computed as seldom as its slots allow.
  struct Lane {
    enum class Mode : std::uint8_t { kOfChunk, kOfWord, kOfRow };
    const Expression* expression = nullptr;
    Mode mode = Mode::kOfRow;
    std::vector<std::uint32_t> slots;            // that are other in each row
    const ColumnValues* values = nullptr;        // of the one slot, if it is the only one
    std::vector<std::optional<Value>> of_words;  // kOfWord
    Value of_chunk;
    std::string text_of_chunk;
  };
  static constexpr std::size_t kMaxKeptBytes = 4 << 20;

  bool IsKnown(const Expression& expression) const;
  Status LoadSlots(const Expression& expression);
  Lane LaneOf(const Expression& expression) const;
  void BeginChunk(const Part& part);
  void BeginChunk(Lane* lane);
  Value ValueAt(std::uint32_t slot, std::uint32_t row) const;
  Value At(Lane* lane, std::uint32_t row);
  Value Compute(const Expression& expression);
  Status SelectTimes();
  Status SelectBy(const Expression& condition);
  bool Warns(const Lane& lane, std::span<const Value> values);
  void SelectByBound(const Lane& lane);
  Status SelectByWords(const Expression& condition);
  void FillRows();
  template <typename Keep>
  void Filter(Part* part, const Keep& keep);
  template <typename Visit>
  void ForEachExpression(const Visit& visit) const;
  Status AddEach();
  bool MakeLanes();
  Status AddToGroups();
  void ForgetGroups();
  Status FindGroups(const Part& part);
  Status AddToAggregate(std::size_t aggregate, const Part& part);

  const ColumnScan& scan_;
  const Query& query_;
  Partial* const partial_;
  const ColumnBlock& block_;
  std::vector<Slot> slots_;  // of the query's columns
  std::optional<ColumnValues> times_;
  std::vector<Part> parts_;
  std::vector<std::uint32_t> rows_;
  ChunkKey key_;  // of the chunk at hand, as it is shown
  Place row_place_;
  std::int64_t second_ = 0;
  std::uint32_t first_ = 0;
  std::vector<Value> row_;
  Warnings warnings_;
  Scratch scratch_{&warnings_};   // of a row
  std::deque<std::string> kept_;  // texts that expressions have made of words
  std::size_t kept_bytes_ = 0;
  Status stopped_;  // the error of a poll; all expressions are null from then on

  // Of AddToGroups.
  std::vector<Lane> keys_;
  std::vector<std::pair<std::optional<Lane>, std::optional<Lane>>> aggregates_;  // filter, argument
  std::size_t width_ = 1;                // words of all keys together
  std::vector<std::uint32_t> local_of_;  // by words of the keys: place in groups_, plus 1
  struct Group {
    std::size_t number = 0;   // in partial_
    std::uint32_t words = 0;  // of the keys
  };
  std::vector<Group> groups_;              // as long as the keys that chunks tell are the same
  std::vector<std::uint32_t> row_groups_;  // of the rows of a part: places in groups_
  std::vector<std::vector<AggregateState*>> states_;  // of each aggregate, as groups_
  std::vector<std::vector<bool>> seen_;               // likewise: the words that each group has had
  Bytes chunk_keys_;
};

}  // namespace carillon::sql
