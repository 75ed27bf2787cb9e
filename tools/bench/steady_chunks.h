#pragma once

#include <cstdint>
#include <vector>

#include "base/bytes.h"
#include "base/model/chunk_info.h"
#include "tools/carillon/verbs/bench.h"

namespace carillon {

// The chunks that `carillon bench steady` writes. They are built before the run, because building
// them takes more CPU than storing them. They are reused, but each event type cycles through all of
// them, so that no compressed block of a column file (an hour's events, stored by field) contains a
// chunk twice.
//
// Threads: any, at once. Memory: 125 MB, or the chunks of one second if they are larger.
class SteadyChunks {
 public:
  explicit SteadyChunks(const SteadyOptions& options);

  // Returns the values to write in second `second` of the benchmark run, and sets their sizes and
  // CRCs in `commit`. The first kSteadyChunksPerSecond values all differ.
  std::vector<SharedBytes> Fill(std::uint64_t second, Commit* commit) const;

  // Measures the CPU seconds that one decompression and one parse of a second's chunks take. The
  // rest of the process must be idle.
  StatusOr<double> MeasureParse(std::uint64_t chunks_per_second) const;

 private:
  struct Chunk {
    ChunkInfo info;  // without a key
    SharedBytes value;
  };

  const Chunk& At(std::uint64_t second, std::uint64_t place) const;

  std::vector<Chunk> chunks_;  // for a whole number of seconds
};

}  // namespace carillon
