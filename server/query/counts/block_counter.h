#pragma once

#include <cstdint>
#include <vector>

#include "base/model/epoch_set.h"
#include "query/events/scan.h"
#include "server/query/counts/count_block.h"

namespace carillon {

// Consumes stored event counts (count_block.h) instead of lists of chunks.
class BlockReader {
 public:
  virtual ~BlockReader() = default;
  // Whether the reader can use one total for the minute that begins at `first`, instead of the
  // counts of its seconds.
  virtual bool TakesMinute(std::uint64_t first) = 0;
  // Consumes the counts of the block's time steps (seconds or minutes) that lie entirely in `range`
  // and that it can use. Erases their seconds from `left`.
  virtual Status Read(const CountBlock& block, const EpochRange& range, EpochSet* left) = 0;
};

// Uses stored counts by second or minute to answer a query that only counts events. It adds up the
// seconds or minutes that the query treats alike, such as those of one hour when it groups by hour.
// So the cost grows only with the number of groups in the result. Pure. One caller at a time.
class BlockCounter final : public BlockReader {
 public:
  // Whether the stored event counts can answer `source`: it is an aggregation that reads nothing
  // but the second, dc, type, and subtype of events.
  static bool CanAnswer(const sql::Query& source);

  // Requires: CanAnswer(*source). `source` and `partial` outlive this object.
  BlockCounter(const sql::Query* source, sql::Partial* partial);

  bool TakesMinute(std::uint64_t first) override;
  Status Read(const CountBlock& block, const EpochRange& range, EpochSet* left) override;

  std::uint64_t events() const { return events_; }  // of the steps that it took

 private:
  // An expression in the query whose value depends only on an event's second, such as its time
  // rounded down to the hour.
  struct Term {
    const sql::Expression* expression = nullptr;
    bool is_monotonic = false;  // if it is equal at two seconds, it is constant between them
  };
  void FindTerms(const sql::Expression& expression);
  Bytes ValueAt(const Term& term, std::uint64_t second);
  bool IsUniform(const EpochRange& range);
  Status Add(const CountBlock& block, std::size_t first, std::size_t limit, EpochSet* left);

  const sql::Query* const source_;
  sql::Scan scan_;
  std::vector<Term> terms_;
  bool reads_series_ = false;  // dc, type, or subtype
  std::vector<sql::Value> row_;
  std::uint64_t events_ = 0;
};

}  // namespace carillon
