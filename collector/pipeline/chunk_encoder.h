#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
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
  std::function<std::size_t(std::string_view bucket)> max_chunk_bytes_of =
      {};                                       // see PipelineOptions
  std::optional<DictionaryStore> dictionaries;  // nullopt: no chunk is encoded with one
};

struct DictionaryStats {
  std::uint64_t dictionaries = 0;  // in use now
  std::uint64_t failures = 0;      // failed reads and writes of dictionaries in the cluster
  std::uint64_t chunks = 0;        // encoded with a dictionary
  std::uint64_t events = 0;        // in those chunks
};

// Turns closed batches into chunks: compresses the lines, and adds the metadata that the outbox
// needs. The chunks have no numbers yet.
//
// Small chunks are encoded with a dictionary once the cluster has stored it (DictionaryMaker).
// Encoding never waits for a dictionary.
//
// Threads: one caller at a time, but for stats.
class ChunkEncoder {
 public:
  explicit ChunkEncoder(ChunkEncoderOptions options);

  // Encodes a batch of events as one or more chunks. Each event is in exactly one of them.
  std::vector<NewChunk> Encode(const EventsOfChunk& events);

  // Cuts a chunk of several events in two. The halves have their numbers, and depend on nothing but
  // the chunk, so all collectors that get it from an agent make the same ones. May wait for the
  // cluster, if the chunk needs a dictionary that is not in use here.
  // INVALID_ARGUMENT: the chunk cannot be cut. Other errors: of the search for its dictionary.
  StatusOr<std::vector<NewChunk>> Halve(const OutboxChunk& chunk, ByteSpan value);

  // The value of a chunk, compressed without its dictionary. `may_wait`: as Halve does. nullopt: it
  // needs no dictionary, or that cannot be found.
  std::optional<Bytes> WithoutDictionary(const OutboxChunk& chunk, ByteSpan value, bool may_wait);

  // Logs a line if reading or storing a dictionary has failed since the last call. DictionaryMaker
  // pauses after each failure but ALREADY_EXISTS, by default for 30 s, which limits the rate of
  // these lines.
  void LogFailures();

  DictionaryStats stats() const;

 private:
  std::shared_ptr<const Dictionary> ChooseDictionary(const ChunkKey& key,
                                                     const EventsOfChunk& events);
  StatusOr<std::shared_ptr<const Dictionary>> DictionaryOf(const OutboxChunk& chunk,
                                                           ByteSpan value);

  const ChunkEncoderOptions options_;
  std::optional<DictionaryMaker> dictionaries_;
  // By id. A login that may only write cannot fetch them from the cluster.
  std::map<std::uint32_t, std::weak_ptr<const Dictionary>> in_use_;
  std::atomic<std::uint64_t> dictionary_chunks_{0};
  std::atomic<std::uint64_t> dictionary_events_{0};
  std::uint64_t logged_failures_ = 0;
};

}  // namespace carillon
