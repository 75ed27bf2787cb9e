#pragma once

#include <utility>
#include <vector>

#include "base/model/chunk_info.h"
#include "base/status.h"

namespace carillon {

// What a range read has taken of one second, so that it can continue after a deletion.
//
// A deletion of single events replaces a chunk by its remainder, under another key. A read that
// finds a listed chunk removed therefore lists the second again. But the same deletion may have
// replaced chunks that the read has sent already. Their remainders have new keys too, and a read
// that took every new key would send their events twice.
//
// Pure. One owner at a time. Memory: the keys of the second.
class SecondRead {
 public:
  // The reader has got the chunk, or an error in its place.
  void AddSent(ChunkKey key) { sent_.push_back(std::move(key)); }
  // The chunk was listed, and was removed before it could be read.
  void AddMissed(ChunkKey key) { missed_.push_back(std::move(key)); }

  // Whether the second must be listed again before it ends.
  bool has_missed() const { return !missed_.empty(); }

  // Returns the chunks of the new list that are still to be read, in its order. Afterwards,
  // has_missed is false. UNAVAILABLE: a chunk may be the remainder of a sent chunk as well as of a
  // missed one, which needs two writers that have met at one key. Cost: up to kMaxNextNumbers
  // hashes for each chunk that has left the list.
  StatusOr<std::vector<ChunkInfo>> Continue(std::vector<ChunkInfo> listed);

 private:
  std::vector<ChunkKey> sent_;
  std::vector<ChunkKey> missed_;          // since the last list
  std::vector<ChunkKey> missed_earlier_;  // a list has named their remainders
};

}  // namespace carillon
