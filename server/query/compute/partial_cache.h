#pragma once

#include <cstddef>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <utility>

#include "base/bytes.h"
#include "base/hash.h"
#include "server/query/compute/compute_messages.h"

namespace carillon {

// Caches the partial results of queries, each for one span of time or for one block of a column
// file, and evicts the least recently used. Threads: any, at once.
class PartialCache {
 public:
  struct Part {
    Bytes partial;  // sql::Partial::Encode
    ComputeCounts counts;
  };
  // A hash of the query, and of exactly the chunks that were read, with their CRCs.
  using Key = std::pair<std::uint64_t, std::uint64_t>;

  explicit PartialCache(std::size_t max_bytes) : max_bytes_(max_bytes) {}

  // Returns the cached partial result; null: it is not in the cache.
  std::shared_ptr<const Part> Find(const Key& key);
  // Caches the partial result `part`, unless it is larger than an eighth of the cache.
  void Keep(const Key& key, Part part);
  std::size_t max_bytes() const { return max_bytes_; }

 private:
  struct Entry {
    Key key;
    std::shared_ptr<const Part> part;
  };
  const std::size_t max_bytes_;
  std::mutex mutex_;
  std::size_t bytes_ = 0;
  std::list<Entry> entries_;  // the last used first
  std::map<Key, std::list<Entry>::iterator> places_;
};

}  // namespace carillon
