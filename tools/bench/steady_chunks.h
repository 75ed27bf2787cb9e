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
  struct Chunk {
    ChunkInfo info;  // without a key
    SharedBytes value;
  };

  explicit SteadyChunks(const SteadyOptions& options);

  // Returns the chunk to write in second `second` of the benchmark run. `place` is the chunk's
  // index among the 200 chunks of that second (see SteadySecond). The chunks of one second all
  // differ.
  const Chunk& At(std::uint64_t second, std::uint64_t place) const;

 private:
  std::vector<Chunk> chunks_;  // for a whole number of seconds
};

}  // namespace carillon
