#pragma once

#include <atomic>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/model/chunk_info.h"
#include "tools/bench/http_nodes.h"

namespace carillon {

// Writes seconds as loggers without a client library do: each chunk is one
// PUT /v1/chunks/KEY?commit=1 to any node. Threads: one caller at a time.
class BlobLogger {
 public:
  // With `is_spread`, each chunk of a second comes from a logger of its own.
  BlobLogger(HttpNodes nodes, bool is_spread);

  // Sends `values` under the keys of `second`, with a large chunk number, and waits for all
  // answers. One blob seals the second before. Spread loggers send at equal distances during their
  // second, and each of them seals the second before.
  Status Write(const Commit& second, const std::vector<SharedBytes>& values);
  // The requests that were sent again so far.
  std::uint64_t repeats() const { return repeats_; }

 private:
  static constexpr std::size_t kConnections = 50;
  static constexpr std::size_t kSpreadConnections = 250;  // the loggers share them

  Status Put(std::size_t connection, const std::string& path, ByteSpan value);

  const HttpNodes nodes_;
  const bool is_spread_;
  std::vector<CurlClient> connections_;
  std::atomic<std::uint64_t> repeats_ = 0;
};

}  // namespace carillon
