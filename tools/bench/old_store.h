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

// Writes the same old data into the data directory of each stopped node:
//   * a history of options.chunks chunks with one event each, in segments of 30 seconds;
//   * older segments of options.segment_bytes, which are not in the page cache. From `load_begins`
//     on, one of them expires every options.expire_every_seconds.
// The result's `load_begins`, when the workload is to start, leaves the nodes time to start and to
// build the event counts and column files of the history. Threads: one for each directory.
StatusOr<OldStore> MakeOldStore(const SteadyOptions& options,
                                const std::vector<std::string>& directories);

}  // namespace carillon
