#pragma once

#include <array>
#include <atomic>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/model/chunk_info.h"
#include "net/http/curl_request.h"

namespace carillon {

// Writes seconds as a logger without a client library does: each chunk is one
// PUT /v1/chunks/KEY?commit=1 to any node. Threads: one caller at a time.
class BlobLogger {
 public:
  // `nodes`: HOST:PORT of their HTTP APIs.
  explicit BlobLogger(std::vector<std::string> nodes) : nodes_(std::move(nodes)) {}

  // Sends `values` under the keys of `second`, with a large chunk number, and waits for all
  // answers. One blob seals the second before.
  Status Write(const Commit& second, const std::vector<SharedBytes>& values);
  // The requests that were sent again so far.
  std::uint64_t repeats() const { return repeats_; }

 private:
  static constexpr std::size_t kConnections = 50;

  Status Put(std::size_t connection, const std::string& path, ByteSpan value);

  const std::vector<std::string> nodes_;
  std::array<CurlClient, kConnections> connections_;
  std::atomic<std::uint64_t> repeats_ = 0;
};

}  // namespace carillon
