#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>

#include "base/chunk_info.h"
#include "query/column_file.h"

namespace carillon::sql {

// Makes blocks of a column file of the events of chunks. One caller at a time.
//
// A field is kept if it pays: what has many long values is left out first, and its words go into
// the filters, until all of a block takes at most a quarter of what its chunks take on disk.
//
// Memory: about ten times the text of a block's events, at most.
class ColumnMaker {
 public:
  // A block ends with the chunk that makes it so large.
  static constexpr std::size_t kBlockEvents = 65'536;
  // Larger chunks are not taken, so that the memory is bounded.
  static constexpr std::size_t kMaxRawBytes = std::size_t{32} << 20;

  ColumnMaker();
  ~ColumnMaker();
  ColumnMaker& operator=(ColumnMaker&&) noexcept;

  // Adds a chunk: all its events, or none. Requires: keys ascend within a block. False: it is too
  // large, has a line that is no JSON object or names something twice, or has more fields than are
  // kept count of; questions read such a chunk itself.
  bool Add(const ChunkInfo& chunk, ByteSpan ndjson);

  bool IsFull() const;
  bool empty() const;

  // The block of all that was added since the last call. Its bytes are appended to `file`, which
  // begins at `offset` of the column file.
  ColumnBlock Finish(std::uint64_t offset, Bytes* file);

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace carillon::sql
