#pragma once

#include <atomic>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/model/chunk_info.h"
#include "tools/bench/http_nodes.h"

namespace carillon {

// Writes seconds as loggers without a client library do: each chunk is one PUT to any node.
// Threads: one caller at a time.
class BlobLogger {
 public:
  // With `is_spread`, each chunk of a second comes from a logger of its own. Otherwise 40 loggers
  // share the chunks. With `is_named`, a logger sends its chunks as the parts of its second, to
  // /v1/writers/NAME/EPOCH instead of /v1/chunks/KEY.
  BlobLogger(HttpNodes nodes, bool is_spread, bool is_named);

  // Sends `values` under the keys of `second`, with a large chunk number, and waits for all
  // answers. One blob seals the second before. Spread loggers send at equal distances during their
  // second, and each of them seals the second before. A named logger seals its own second.
  Status Write(const Commit& second, const std::vector<SharedBytes>& values);
  // The named loggers of the last Write leave, so that later readers do not wait for them.
  Status Leave();
  // The requests that were sent again so far.
  std::uint64_t repeats() const { return repeats_; }

 private:
  static constexpr std::size_t kConnections = 40;         // one for each logger
  static constexpr std::size_t kSpreadConnections = 250;  // the loggers share them

  Status Send(std::size_t connection, const char* method, const std::string& path, ByteSpan value);
  std::size_t LoggersOf(const Commit& second) const;
  std::string PathOf(const Commit& second, std::size_t chunk) const;

  const HttpNodes nodes_;
  const bool is_spread_;
  const bool is_named_;
  Commit last_;
  std::vector<CurlClient> connections_;
  std::atomic<std::uint64_t> repeats_ = 0;
};

}  // namespace carillon
