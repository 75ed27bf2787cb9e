#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "collector/pipeline/spool_log.h"

namespace carillon {

// What stays in memory of a chunk that waits in a log of the spool. Its record has the rest.
struct ParkedChunk {
  std::uint64_t id = 0;  // the number of its first record
  SpoolPlace place;      // of its present record
  Epoch epoch;
  std::uint64_t created = 0;  // seconds since 1970
};

// A queue of ParkedChunk that needs about 10 bytes for each. It consists of blocks, in which each
// chunk is encoded as its difference from the chunk before.
//
// Pure. One caller at a time. Cost: Push is constant. The other calls look at each block, and
// decode those that they need.
class ParkedChunks {
 public:
  // A block ends at so many chunks, or when their records have so many bytes.
  static constexpr std::size_t kBlockChunks = 256;
  static constexpr std::uint64_t kBlockRecordBytes = std::uint64_t{4} << 20;

  using Chunks = std::vector<ParkedChunk>;

  void Push(const ParkedChunk& chunk);

  // These remove and return at most `most` chunks from the start of the first block, or of the
  // last one. Requires: !empty().
  Chunks TakeFromFirstBlock(std::size_t most) { return TakeFrom(blocks_.begin(), most); }
  Chunks TakeFromLastBlock(std::size_t most) { return TakeFrom(blocks_.end() - 1, most); }
  // Removes and returns the records up to `number` of the first block that has any.
  Chunks TakeBlockUpTo(std::uint64_t number);
  // Removes and returns the chunks of these seconds.
  Chunks TakeSeconds(const EpochRange& range);
  // Calls `removes` once for each chunk.
  void RemoveIf(const std::function<bool(const ParkedChunk&)>& removes);

  std::size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }
  // The latest second in the last block. Requires: !empty().
  Epoch latest_of_last_block() const { return blocks_.back().latest; }

  // Each of these lowers its last argument to the least value that a chunk has, if there is one.
  void FindFirstSecond(Epoch from, std::optional<Epoch>* first) const;  // at or after `from`
  void FindOldestCreated(std::optional<std::uint64_t>* oldest) const;
  void FindFirstNumber(std::optional<std::uint64_t>* first) const;  // of a record

 private:
  struct Block {
    Bytes encoded;
    ParkedChunk last;  // the next chunk is encoded against it
    std::size_t chunks = 0;
    std::uint64_t record_bytes = 0;
    Epoch earliest;
    Epoch latest;
    std::uint64_t oldest_created = 0;
    std::uint64_t first_number = 0;

    void Add(const ParkedChunk& chunk);
    Chunks Decode() const;
  };

  Chunks TakeFrom(const std::deque<Block>::iterator& block, std::size_t most);
  void Filter(Block* block, const std::function<bool(const ParkedChunk&)>& removes);
  void DropEmptyBlocks();

  std::deque<Block> blocks_;  // none is empty
  std::size_t size_ = 0;
};

// Lowers `least` to `value`.
template <typename T>
void KeepLeast(T value, std::optional<T>* least) {
  if (!least->has_value() || value < **least) *least = value;
}

}  // namespace carillon
