#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <utility>
#include <vector>

#include "query/result/partial.h"

// The rows of a stage flow to the next stage in *parts*, so that only a few parts are in memory at
// a time. A small result is a single part, in which the rows keep their order. Pure, but for the
// callbacks. Design: docs/design/0016-queries.md.
namespace carillon::sql {

struct Part {
  std::uint64_t number = 0;      // from 0
  bool is_only = false;          // the stream has no other part
  Warnings* warnings = nullptr;  // collects those of all stages that compute this part
};

// Takes the rows of one part. The sinks of several parts may run at once until they end.
class PartSink {
 public:
  virtual ~PartSink() = default;
  // Adds `count` equal rows. Requires: `count` is 1, unless the sink is that of a grouping SELECT.
  virtual Status Add(std::span<const Value> row, std::uint64_t count) = 0;
  // Follows the last row. `estimated`: the columns that contain estimates, ascending.
  virtual Status End(std::span<const std::uint32_t> estimated) = 0;
  // Follows End, for one part at a time and in their order. Only it may change shared state.
  virtual Status Commit() = 0;
};

// What the reader of a stream asks for.
struct Demand {
  std::function<std::unique_ptr<PartSink>(const Part&)> open;
  // The reader shows or uses the order of the rows. The stream then keeps an ORDER BY, and any
  // other order up to PartSizes::ordered.
  bool in_order = false;
  // Conditions over the columns. The stream may leave out the rows that do not meet them.
  std::vector<Expression> hints = {};
};

struct RowStream {
  std::size_t width = 0;
  // If not empty, rows that are equal in these columns are in the same part.
  std::vector<std::uint32_t> keys = {};
  // Computes the rows, again at each call. There is at least one part, which may be empty.
  std::function<Status(const Demand&)> read = {};
};

// The sizes at which stages are divided, in bytes as of UnpackedBytes.
struct PartSizes {
  std::size_t memory = 0;        // of the whole statement
  std::size_t whole = 0;         // so many rows stay one part
  std::size_t ordered = 0;       // the same under Demand::in_order
  std::size_t part = 0;          // one of several parts
  std::size_t slice = 0;         // the partial result for one slice of a source's time range
  std::uint64_t few_events = 0;  // a table with more events is a large side of a join

  static PartSizes Of(const Limits& limits);
  std::size_t OfOnePart(bool in_order) const { return in_order ? ordered : whole; }
};

// The memory in which a part is computed. `bytes` is the size of its encoded rows.
inline std::size_t UnpackedBytes(std::size_t rows, std::size_t width, std::size_t bytes) {
  return rows * (width + 2) * sizeof(Value) + bytes;
}

// Calls `work` for each index below `count`, perhaps on several threads. Returns one of its errors.
using ForEachIndex =
    std::function<Status(std::size_t count, const std::function<Status(std::size_t)>& work)>;

// Computes the parts of one statement's streams, and collects their warnings. One caller at a time.
class PartRunner {
 public:
  // Adds the rows of the part `index` of a call to `sink`, and ends it.
  using Fill = std::function<Status(std::size_t index, const Part& part, PartSink* sink)>;

  // `limits` outlives it. Without `for_each`, all parts run on the calling thread.
  PartRunner(const Limits* limits, const PartSizes& sizes, ForEachIndex for_each)
      : limits_(limits), sizes_(sizes), for_each_(std::move(for_each)) {}

  const Limits& limits() const { return *limits_; }
  const PartSizes& sizes() const { return sizes_; }
  Warnings* warnings() { return &warnings_; }
  // The bytes that a store of rows may take beside all else that the statement holds now. The store
  // has `own` bytes.
  std::size_t RoomFor(std::size_t own) const;

  // Gives `demand` its only part.
  Status RunOnly(const Demand& demand, const Fill& fill);
  // Gives `demand` a further part for each of `bytes`, their sizes. `*parts` counts the parts.
  Status RunSome(const Demand& demand, std::span<const std::size_t> bytes, std::uint64_t* parts,
                 const Fill& fill);

 private:
  const Limits* const limits_;
  const PartSizes sizes_;
  const ForEachIndex for_each_;
  Warnings warnings_;
};

// Calls Limits::poll in a loop of cheap steps.
class Poller {
 public:
  explicit Poller(const Limits* limits) : limits_(limits) {}
  Status Step() {
    return ++steps_ % kStepsPerPoll == 0 && limits_->poll ? limits_->poll() : OkStatus();
  }

 private:
  static constexpr std::uint64_t kStepsPerPoll = 1024;
  const Limits* limits_;
  std::uint64_t steps_ = 0;
};

// Returns the rows of `result` as one part. Its warnings are not passed on.
RowStream StreamOf(PartRunner* runner, std::shared_ptr<const Result> result);

}  // namespace carillon::sql
