#pragma once

#include <condition_variable>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "base/chunk/dictionary_cache.h"
#include "base/chunk_info.h"
#include "server/node/input.h"

namespace carillon {

class NodeLoop;

// Values of chunks, asked of the node and so of whichever member has them. The caller waits.
class ChunkValues {
 public:
  // `node` outlives it. A chunk without a size may have any bytes.
  ChunkValues(NodeLoop* node, const std::string& bucket, const std::vector<ChunkInfo>& chunks);
  ~ChunkValues();  // cancels what is under way
  ChunkValues(const ChunkValues&) = delete;
  ChunkValues& operator=(const ChunkValues&) = delete;

  // The next one, in the order of `chunks`: its value, or why there is none; after the last, and
  // when the node stops, an error. Requires: as many calls as chunks at most.
  StatusOr<SharedBytes> Next();

 private:
  class Inbox;
  static constexpr std::uint32_t kWindow = 16;  // values under way
  NodeLoop* const node_;
  const RequestId request_;
  const std::shared_ptr<Inbox> inbox_;
};

// The events of a chunk's value. Threads: any, at once.
class ChunkOpener {
 public:
  explicit ChunkOpener(NodeLoop* node) : node_(node) {}
  // DATA_LOSS: no events. NOT_FOUND: its dictionary is gone. May wait for the dictionary.
  StatusOr<Bytes> Open(const std::string& bucket, const ChunkKey& key, ByteSpan value);

 private:
  NodeLoop* const node_;
  DictionaryCache dictionaries_;
};

}  // namespace carillon
