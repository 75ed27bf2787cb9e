#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/chunk/chunk_codec.h"
#include "base/chunk/dictionary_maker.h"
#include "base/time/clock.h"
#include "collector/pipeline/chunk_batcher.h"
#include "collector/pipeline/outbox_log.h"

namespace carillon {

struct ChunkEncoderOptions {
  const Clock* clock = nullptr;
  std::string dc;  // of the chunks' keys
  std::string cell;
  std::size_t max_chunk_bytes = 512'000;
  std::optional<DictionaryStore> dictionaries;  // nullopt: no chunk is encoded with one
};

struct DictionaryStats {
  std::uint64_t dictionaries = 0;  // in use now
  std::uint64_t failures = 0;      // times that the ring did not give or take one
  std::uint64_t chunks = 0;        // encoded with one
  std::uint64_t events = 0;        // of them
};

// Turns closed batches into chunks: compresses the lines and writes down what the outbox needs to
// know of them. The chunks have no numbers yet.
//
// Small chunks are encoded with a dictionary once it is in the ring (DictionaryMaker). Nothing
// waits for one.
//
// Threads: one caller at a time, but for stats.
class ChunkEncoder {
 public:
  explicit ChunkEncoder(ChunkEncoderOptions options);

  // At least one chunk. Each event is in one of them.
  std::vector<NewChunk> Encode(const EventsOfChunk& events);

  // Logs that the ring failed to give or take a dictionary since the last call. At most one line
  // for each pause of DictionaryMaker.
  void LogFailures();

  DictionaryStats stats() const;

 private:
  std::shared_ptr<const Dictionary> ChooseDictionary(const ChunkKey& key,
                                                     const EventsOfChunk& events);

  const ChunkEncoderOptions options_;
  std::optional<DictionaryMaker> dictionaries_;
  std::atomic<std::uint64_t> dictionary_chunks_{0};
  std::atomic<std::uint64_t> dictionary_events_{0};
  std::uint64_t logged_failures_ = 0;
};

}  // namespace carillon
