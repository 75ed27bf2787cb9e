#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/model/chunk_key.h"

namespace carillon {

// Adds to events what the key of their chunk knows of them: `_second`, the epoch they are filed
// under, as a number; and `type` and `subtype` where they have none. The rest stays as it was
// stored. What is no JSON object stays as it is. Threads: one caller at a time.
class WithSecond {
 public:
  WithSecond();
  ~WithSecond();

  // `events`: lines of a chunk.
  Bytes AddTo(const ChunkKey& key, ByteSpan events);

 private:
  struct Parser;
  void Append(const ChunkKey& key, std::string_view event, Bytes* out);
  std::unique_ptr<Parser> parser_;
};

}  // namespace carillon
