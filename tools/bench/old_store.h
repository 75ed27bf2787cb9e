#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/time/clock.h"
#include "tools/bench/steady_bench.h"
#include "tools/carillon/verbs/bench.h"

namespace carillon {

struct OldStore {
  Epoch load_begins;              // the history ends here, and segments begin to expire
  std::uint64_t ttl_seconds = 0;  // of the segments that expire
  std::uint64_t events = 0;       // of the history, which outlives the run
  // The time to remove one expired segment with nothing else running, on the slowest node.
  Duration removal{};
  std::uint64_t removal_read_bytes = 0;  // from the disk by one node, the index included
};

// These functions write the same data into the data directory of each stopped node. Threads: one
// for each directory.

// Gives kSteadyBucket the `seconds` before now, each with 200 chunks of one event, in segments of
// 30 seconds. Returns their range.
StatusOr<EpochRange> WriteHistory(std::uint64_t seconds,
                                  const std::vector<std::string>& directories);

// Continues the history `written` until `load_begins`, which leaves the nodes time to start. Adds
// older segments of options.segment_bytes, which are not in the page cache. From `load_begins` on,
// one of them expires every options.expire_every_seconds.
StatusOr<OldStore> MakeOldStore(const SteadyOptions& options, const EpochRange& written,
                                const std::vector<std::string>& directories);

// The bucket with the history of the main job.
inline constexpr char kPastBucket[] = "past";

// The small chunks of the history fill the index, but a scrub of them is no scrub of a full disk:
// it checks several hundred times as many records. The oldest segments, where the scrub begins,
// therefore hold chunks of the main job's size: so many bytes for each small chunk. With 15 million
// chunks, the scrub reads them for five minutes.
inline constexpr std::uint64_t kLargePastBytesPerChunk = 800;

// Creates a store in which kPastBucket has `chunks` small chunks, spread over the last eight days,
// and the large chunks before them. Its index needs no compaction, and nothing expires for years.
Status WritePast(std::uint64_t chunks, const std::string& directory);
// Replaces the segments, the index, and the event counts with those of the store `from`. Files that
// never change become hard links, so all must be on one file system. A node that hands partitions
// off punches holes into its segments, and so needs `copies_segments`.
Status ClonePast(const std::string& from, const std::vector<std::string>& directories,
                 bool copies_segments);
// Adds segments to kPastBucket that expire as those of MakeOldStore do, for the next `seconds`.
Status WriteExpiringPast(const SteadyOptions& options, std::uint64_t seconds,
                         const std::vector<std::string>& directories);

}  // namespace carillon
