#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "base/bytes.h"
#include "base/model/chunk_info.h"
#include "base/status.h"

// A block of counts: the number of events in each of 60 time steps, by dc, type, and subtype. A
// step is a second or a minute. Pure. Format: docs/FORMATS.md, "Count file".
namespace carillon {

inline constexpr std::uint64_t kBlockSteps = 60;

struct ChunkTotals {
  std::uint64_t events = 0;
  std::uint64_t raw_bytes = 0;    // before compression
  std::uint64_t value_bytes = 0;  // of one copy
  std::optional<Epoch> first;     // the oldest second with a chunk

  void Add(const ChunkTotals& other);
  void Add(const ChunkInfo& chunk);
};

struct BucketSizes {
  std::map<std::string, ChunkTotals> buckets;
  std::map<std::string, std::uint64_t> overhead_bytes = {};  // EstimateOverhead, by bucket
  bool partial = false;  // too few nodes respond, or not all hours are counted yet
  // MemberReports::AwaitBucketBytes. The CountKeeper leaves it unset.
  std::optional<std::map<std::string, std::uint64_t>> cluster_bytes = {};
};

// Whether the chunk's manifest entry lacks its number of events, because the writer left it out of
// the commit. To count its events, a query must then read the chunk.
inline bool LacksCount(const ChunkInfo& chunk) {
  return chunk.events == 0;
}

// Encodes a block of event counts: 60 time steps of `step` seconds each, from the epoch `first`.
// One caller at a time.
class CountBlockBuilder {
 public:
  CountBlockBuilder(std::uint64_t first, std::uint64_t step) : first_(first), step_(step) {}

  // Adds the event counts of the chunks of `second`. Requires: it lies in the block's time range.
  void Add(const Second& second);
  Bytes Finish() const;

 private:
  using Name = std::tuple<std::string, std::string, std::string>;
  struct Step {
    ChunkTotals totals;
    std::vector<std::uint64_t> events;  // by series
  };
  std::uint64_t first_;
  std::uint64_t step_;
  std::uint64_t lacking_ = 0;
  std::map<Name, std::uint32_t, std::less<>> series_;
  std::array<Step, kBlockSteps> steps_;
};

// A decoded block of event counts. It points into the bytes passed to Decode, which outlive it.
struct CountBlock {
  struct Series {
    std::string_view dc;
    std::string_view type;
    std::string_view subtype;
    std::uint64_t events = 0;  // of all steps
  };
  struct Step {
    ChunkTotals totals;
    bool lacks_count = false;  // as of LacksCount, for one of its chunks
    ByteSpan cells;
  };
  std::uint64_t first = 0;
  std::uint64_t step = 1;
  std::vector<Series> series;
  std::array<Step, kBlockSteps> steps;

  // DATA_LOSS: the bytes are malformed. Cost: O(series + steps).
  static StatusOr<CountBlock> Decode(ByteSpan bytes);

  EpochRange RangeOf(std::size_t first_step, std::size_t limit_step) const {
    return {.first = Epoch(first + first_step * step), .limit = Epoch(first + limit_step * step)};
  }
  // The number of events in the block's time steps [first_step, limit_step), for each entry of
  // `series` (a dc, type, and subtype).
  std::vector<std::uint64_t> EventsOf(std::size_t first_step, std::size_t limit_step) const;
};

}  // namespace carillon
