#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "client/chunk_decoder.h"
#include "client/client.h"

namespace carillon {

// Reads the events of the batches that a consumer group hands to a consumer. Threads: any, at once.
class BatchReader {
 public:
  using Visitor = std::function<Status(const ChunkKey&, Bytes)>;

  BatchReader(Client* client, std::string bucket, BatchReading reading = BatchReading::kChunks)
      : client_(client), bucket_(std::move(bucket)), reading_(reading), decoder_(client, bucket_) {}

  // Calls `each` with the events of every chunk in time order, until it fails. A chunk that a
  // deletion has removed is skipped; with BatchReading::kEvents, the chunks that replaced it (with
  // the events that were not deleted) are read instead. Damaged chunks are skipped, named on
  // standard error, and counted in `*damaged`. An error that is not from `each` means that a chunk
  // cannot be read at the moment.
  Status Read(const TakenBatch& batch, const Visitor& each, std::uint64_t* damaged);

 private:
  Status ReadChunks(const std::vector<ChunkKey>& keys, const Visitor& each, std::uint64_t* damaged);
  Status ReadRemainders(const ChunkKey& key, const Visitor& each, std::uint64_t* damaged);

  Client* const client_;
  const std::string bucket_;
  const BatchReading reading_;
  ChunkDecoder decoder_;
};

}  // namespace carillon
