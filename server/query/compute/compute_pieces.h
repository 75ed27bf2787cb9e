#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <vector>

#include "base/model/chunk_info.h"
#include "query/plan/query.h"
#include "server/query/columns/hour_columns.h"

// How a node's part of a query is cut into pieces, which threads compute one at a time and whose
// results are cached. A block of a column file is a piece. Other chunks form pieces by time: one
// for each minute, but one for every kEdgeSeconds in the first minute of the query's range and in
// the newest minutes, which change between runs of a query. Pure.
namespace carillon {

inline constexpr std::uint64_t kEdgeSeconds = 5;

struct ComputePiece {
  std::vector<std::uint32_t> places;  // its chunks' indexes in the list; empty for an unlisted hour
  std::shared_ptr<const HourColumns> columns;    // null: the events are read
  const OpenColumnFile::Block* block = nullptr;  // of `columns`
  std::vector<std::uint32_t> in_block;           // ascending, as `places`; none: all chunks
  Digest chunks;                                 // the sum of their DigestOfChunk
  bool is_whole = true;                          // all of its events are in the query's time range
};

// The first second of the piece (a unit of cached work) that holds a chunk of `epoch`, if the chunk
// is in no column file.
std::uint64_t StartOfPiece(std::uint64_t epoch, const sql::TimeRange& times, std::int64_t now_us);

// CutChunks divides `chunks`, which are sorted by epoch, into units of work whose results are
// cached (pieces): a block of a column file, or a short span of time. `find` returns the column
// files of an hour, or null.
using FindColumns = std::function<std::shared_ptr<const HourColumns>(std::uint64_t hour)>;
std::vector<ComputePiece> CutChunks(const std::vector<ChunkInfo>& chunks,
                                    const sql::TimeRange& times, std::int64_t now_us,
                                    const FindColumns& find);

// Whether a query must read a late chunk of the current hour: one that is in no column file, and is
// too old for the frequent updates of those files, which cover only the newest seconds
// (ColumnUpkeep). `pieces`: the result of CutChunks for `chunks`. `now`: in seconds.
bool HasLateEvents(const std::vector<ComputePiece>& pieces, const std::vector<ChunkInfo>& chunks,
                   std::uint64_t now);

// Appends a piece (a unit of cached work) for each block of an hour's column files that overlaps
// `times`. Returns the number of events in the seconds of `times`. Cost: O(blocks), plus the chunks
// of blocks that overlap only in part.
std::uint64_t CutHour(const std::shared_ptr<const HourColumns>& columns,
                      const sql::TimeRange& times, std::vector<ComputePiece>* pieces);

// Appends pieces for those of the `asked` spans of which an hour's column files hold exactly the
// asked chunks, and adds these spans to `matched`. Returns the number of their events. Cost: O(the
// chunks of the blocks that have such a span).
std::uint64_t CutSpans(const std::shared_ptr<const HourColumns>& columns, const SpanDigests& asked,
                       const sql::TimeRange& times, std::set<std::uint64_t>* matched,
                       std::vector<ComputePiece>* pieces);

}  // namespace carillon
