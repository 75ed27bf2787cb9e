#pragma once

#include <string>
#include <utility>
#include <vector>

#include "base/chunk/chunk_rewrite.h"
#include "client/chunk_decoder.h"
#include "client/client.h"

namespace carillon {

// One bucket through a client, for base/chunk/chunk_rewrite.h. Threads: any, at once, but not the
// client's own.
class ClientRewriteStore final : public RewriteStore {
 public:
  // `client` outlives it.
  ClientRewriteStore(Client* client, std::string bucket)
      : client_(client), bucket_(std::move(bucket)), decoder_(client, bucket_) {}

  StatusOr<Second> List(Epoch epoch, const std::string& dc) override;
  StatusOr<Bytes> Get(const ChunkInfo& chunk) override;
  StatusOr<Bytes> Decode(const ChunkKey& key, ByteSpan value) override;
  Status Put(const ChunkKey& key, Bytes value) override;
  Status CommitLines(std::vector<ChunkInfo> lines) override;

 private:
  Client* const client_;
  const std::string bucket_;
  ChunkDecoder decoder_;
};

}  // namespace carillon
