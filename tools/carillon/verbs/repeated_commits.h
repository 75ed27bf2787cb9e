#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "client/client.h"

namespace carillon {

// Collects the chunks that a load skips because an earlier load stored them, and commits them again
// in batches (RepeatCommits), in case the earlier commit reached too few replicas.
//
// Threads: one caller at a time. `client` outlives it.
class RepeatedCommits {
 public:
  RepeatedCommits(Client* client, std::string bucket)
      : client_(client), bucket_(std::move(bucket)) {}

  // Queues `chunk`, and flushes if the batch is full. `removed` has the chunk numbers of older
  // chunks that `chunk` may have replaced; their removal is committed again with it.
  Status Add(const ChunkInfo& chunk, const std::vector<std::uint64_t>& removed);
  // Waits for the commits of all added chunks. Errors: those of RepeatCommits.
  Status Flush();

 private:
  Client* const client_;
  const std::string bucket_;
  std::map<ChunkKey, ChunkInfo> lines_;
};

}  // namespace carillon
