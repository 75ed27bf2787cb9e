#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/model/chunk_info.h"

// What goes into the next column file of an hour. Pure. Design: docs/design/0016-queries.md.
//
// A column file consists of blocks, each with the columns of many events. A file with fewer than
// kSmallEvents events is *small*. Small files spare queries from parsing the JSON of the newest
// events, and are rebuilt from their chunks once they fill a block. Other blocks are made once, and
// are copied into one file when the hour is over. An hour that receives events fast (a *busy* hour)
// gets a file every few seconds; these are never rebuilt, and are copied into one file when they
// are many.
namespace carillon {

struct ColumnAmount {
  std::uint64_t chunks = 0;
  std::uint64_t events = 0;
  std::uint64_t bytes = 0;
};

enum class ColumnGoal : std::uint8_t {
  kCheck,     // only remove the files that hold removed chunks
  kExtend,    // add the new chunks of an hour that grows, if there are enough
  kComplete,  // add all chunks of an hour that has paused, and stamp it
  kClose,     // the same when the hour is over; its files are also merged
};

struct ColumnPlan {
  static constexpr std::uint64_t kSmallEvents = 49'152;
  static constexpr std::size_t kMaxSmallFiles = 8;
  // While an hour still receives events, its new chunks get a column file only once they reach one
  // of these two counts. Until then queries read the chunks.
  static constexpr std::uint64_t kLeastNewEvents = 8192;
  static constexpr std::uint64_t kLeastNewChunks = 512;
  // An hour gets a column file only if it has kLeastBytes on this node, or kLeastChunks on all
  // nodes. A file takes at least one disk block, but saves queries a fixed cost for each chunk.
  static constexpr std::uint64_t kLeastBytes = 16 << 10;
  static constexpr std::uint64_t kLeastChunks = 32;
  // An hour that receives events fast (IsBusy) gets a column file every few seconds. Once it has
  // kMaxLightFiles files smaller than kLightBytes, those are merged into one.
  static constexpr std::size_t kMaxLightFiles = 16;
  static constexpr std::uint64_t kLightBytes = 32 << 20;

  enum class Use : std::uint8_t {
    kStays,
    kCopied,   // the new file gets its blocks, and replaces it
    kRebuilt,  // the new file gets its chunks, and replaces it
  };
  std::vector<Use> uses;           // of the hour's files, in their order
  std::uint64_t block_events = 0;  // of each new block, so that the last one is not short
};

struct HourTraits {
  std::uint64_t listed_chunks = 0;  // of all nodes
  bool is_busy = false;
};

// Plans the next column file of an hour. `files`: the sizes of the hour's existing files.
// `lacking`: the hour's chunks that are in no file. nullopt: no file is to be written.
std::optional<ColumnPlan> PlanColumnFile(const std::vector<ColumnAmount>& files,
                                         const ColumnAmount& lacking, ColumnGoal goal,
                                         const HourTraits& hour);

// Whether the column blocks built from `chunks` get a column for every event field, or only for the
// fields that queries use. They get all fields if that costs at most about 5 % of a core, averaged
// over the chunks' time span, or over the whole hour once it has ended. Requires: the chunks are of
// one hour, and ordered by key.
bool AffordsAllFields(std::span<const ChunkInfo> chunks, ColumnGoal goal);
// The same for a whole hour, of which the node is the primary for `raw_bytes` of events.
bool AffordsAllFieldsOfHour(std::uint64_t raw_bytes);

// Who would read the column files of an hour.
enum class ColumnDemand : std::uint8_t {
  kNone,      // no field of the bucket is in use
  kOfBucket,  // fields are in use, but the hour is over, has no files, and no query has read it
  kOfHour,
};
// Whether an hour gets no column files, because all fields would cost too much and nobody waits for
// single ones. The node is the primary for `raw_bytes` of its events, which span `seconds`.
bool AwaitsUse(ColumnDemand demand, std::uint64_t raw_bytes, std::uint64_t seconds);
// Whether that will be so if the events go on at this rate.
bool MayAwaitUse(ColumnDemand demand, std::uint64_t raw_bytes, std::uint64_t seconds);

// Whether new blocks of `chunks` get all fields because people search the whole event. They do if
// that costs at most about half a core. Otherwise only the blocks that a search reads get them, so
// that the other fields in use do not fall behind. Requires: the chunks are ordered by key.
bool AffordsSearch(std::span<const ChunkInfo> chunks);

// Whether a node receives events so fast that the fields in use must not wait for the others. It
// has received `raw_bytes` of events for the newest `seconds` seconds that have chunks. One or two
// seconds may be a burst, so they count only if the bucket `was_busy` before.
bool IsBusy(std::uint64_t raw_bytes, std::uint64_t seconds, bool was_busy = false);

// Splits `chunks` into at most `count` consecutive slices. Each slice fills about the same number
// of blocks of the column file that `plan` describes. Only the last slice ends with a block that is
// not full. Requires: count > 0.
std::vector<std::vector<ChunkInfo>> SliceByBlocks(std::vector<ChunkInfo> chunks,
                                                  const ColumnPlan& plan, std::size_t count);

}  // namespace carillon
