#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/chunk/dictionary_cache.h"
#include "base/model/listings.h"
#include "base/status.h"

namespace carillon {

// The values of some chunks, in the order in which they were asked for.
class ValueStream {
 public:
  virtual ~ValueStream() = default;  // cancels what is under way
  // The next value, or why there is none. NOT_FOUND: the chunk was removed, or has expired.
  // Requires: at most one call for each chunk.
  virtual StatusOr<SharedBytes> Next() = 0;
};

// Selects the chunks that ListSeconds returns. An empty field matches any value.
struct ListFilter {
  std::string dc = {};
  std::string cell = {};
  std::string type = {};  // or several, separated by commas
  std::optional<std::string> subtype = {};
  // A partial page (one that may lack acknowledged commits) is an error, ListIsPartial, unless one
  // of the next two flags is set. A caller that sets one must check SecondsAnswer::partial, or
  // explain in a comment why it need not.
  bool takes_partial = false;    // as long as enough replicas of each partition answer
  bool allow_partial = false;    // also with too few replicas
  std::uint32_t max_chunks = 0;  // of a page, which ends with a whole second; 0: the most
  // Also lists the chunks that are still on disk, but hidden because the bucket's ttl was
  // shortened. Deletions and size reports need them. ClientBucketStore ignores this flag.
  bool with_hidden = false;
  LostChunks lost = LostChunks::kSeparated;
  std::uint64_t wait_seconds = kWriterWaitSeconds;  // see SecondsAnswer::without
};

// Lists, reads, and writes the cluster's buckets: in a node (feed/bucket_store.h), or over a client
// (client/read/client_bucket_store.h).
//
// A call returns when it has its answer. Callers hold no lock meanwhile: the simulator runs other
// callers on the same thread. Errors are those of the RPC of the same name. Threads: any, at once.
class BasicBucketStore {
 public:
  virtual ~BasicBucketStore() = default;

  // Lists the manifests of the seconds in `range`. Returns only the first page of the listing;
  // SecondsAnswer::next_from says where the next page begins.
  StatusOr<SecondsAnswer> ListSeconds(const std::string& bucket, const EpochRange& range,
                                      const ListFilter& filter);
  // Fetches the values of `chunks`, in order. Each value matches the size and checksum in its
  // ChunkInfo. If a ChunkInfo has no size, any value stored under its key is accepted.
  virtual std::unique_ptr<ValueStream> GetChunks(const std::string& bucket,
                                                 const std::vector<ChunkInfo>& chunks) = 0;
  virtual Status PutChunk(const std::string& bucket, const ChunkKey& key, Bytes value) = 0;
  // Puts a chunk that is to replace another. Unlike PutChunk, a node's store accepts it even
  // if a shortened ttl hides its second from readers while the data is still on disk.
  virtual Status PutSuccessor(const std::string& bucket, const ChunkKey& key, Bytes value) {
    return PutChunk(bucket, key, std::move(value));
  }
  virtual Status CommitSecond(Commit commit) = 0;

 protected:
  // The node's answer to ListSeconds, partial or not.
  virtual StatusOr<SecondsAnswer> ListPage(const std::string& bucket, const EpochRange& range,
                                           const ListFilter& filter) = 0;

  // Turns a partial page into an error, unless `takes_partial`. Every function of a store that
  // lists must pass its result through this check.
  template <typename Page>
  static StatusOr<Page> RefusePartial(StatusOr<Page> page, bool takes_partial = false) {
    if (page.ok() && page->partial && !takes_partial) return ListIsPartial();
    return page;
  }
};

// Lists all of `range`, a page at a time. An error of `visit` ends the list, and is returned.
Status ForEachPage(BasicBucketStore* store, const std::string& bucket, const EpochRange& range,
                   const ListFilter& filter, const std::function<Status(SecondsAnswer&)>& visit);
// Lists all of `range`, and calls `visit` for each second. An error of `visit` ends the list, and
// is returned. `visit` cannot see whether a page was partial; use ForEachPage if that matters.
Status ForEachSecond(BasicBucketStore* store, const std::string& bucket, const EpochRange& range,
                     const ListFilter& filter, const std::function<Status(const Second&)>& visit);
// Lists `range` page by page, and returns true at the first page for which `matches` holds. If the
// filter accepts partial pages, a match in such a page counts. But if nothing matches and a page
// was partial, the result is an error, because the match may be in the missing part.
StatusOr<bool> AnyPage(BasicBucketStore* store, const std::string& bucket, const EpochRange& range,
                       const ListFilter& filter,
                       const std::function<bool(const SecondsAnswer&)>& matches);

// The compressed bytes of all chunks that the ChunkOpeners of this process have opened.
inline std::atomic<std::uint64_t> opened_chunk_bytes{0};

// Decompresses values, and fetches the dictionaries that they need. Threads: any, at once.
class ChunkOpener {
 public:
  // `store` outlives it.
  explicit ChunkOpener(BasicBucketStore* store) : store_(store) {}
  // Decompresses a chunk's `value` into its events. DATA_LOSS: the value cannot be decoded.
  // NOT_FOUND: the dictionary with which it was compressed is gone.
  StatusOr<Bytes> Open(const std::string& bucket, const ChunkKey& key, ByteSpan value);
  BasicBucketStore* store() const { return store_; }

 private:
  BasicBucketStore* const store_;
  DictionaryCache dictionaries_;
};

}  // namespace carillon
