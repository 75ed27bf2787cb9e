#pragma once

#include <cstdint>
#include <string>

#include "tools/bench/latency_histogram.h"
#include "tools/bench/measurement.h"
#include "tools/carillon/verbs/bench.h"

namespace carillon {

struct BareJobResult {
  BenchCost cost;                    // all of it is this process's
  LatencyHistogram reads;            // from the end of a second until a reader has all of it
  std::uint64_t timely_seconds = 0;  // that all readers got within 1 s
};

// The least work of the main job, for options.seconds, by threads of this process:
//   * A logger sends the chunks of each second to their primaries.
//   * A primary passes each chunk on to the other nodes. Each node checks the CRC, writes with
//     O_DIRECT where the file system can, and syncs once for eight chunks.
//   * When all copies are synced, each reader fetches the second from the memory of the primaries,
//     and checks the CRCs.
// There is no index, manifest, scrub, or expiry. `certs`: as for BareNetwork::Make.
StatusOr<BareJobResult> RunBareJob(const SteadyOptions& options, const std::string& certs);

}  // namespace carillon
