#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "query/view.h"
#include "server/node/effects.h"

// Calls of this node by threads that may wait for the answer: its clients' calls, without a client.
namespace carillon {

class NodeLoop;

// `dc`: empty for all.
StatusOr<SecondsAnswer> ListSeconds(NodeLoop* node, const std::string& bucket,
                                    const EpochRange& range, bool allow_partial = false,
                                    const std::string& dc = {});
Status PutChunk(NodeLoop* node, const std::string& bucket, const ChunkKey& key, Bytes value);
Status CommitSecond(NodeLoop* node, Commit commit);
// In one commit. Requires: `keys` are of one second and dc.
Status RemoveChunks(NodeLoop* node, const std::string& bucket, const std::vector<ChunkKey>& keys);

// What a bucket holds of small documents, a chunk each: definitions, positions.
struct StoredLine {
  ChunkKey key;
  Bytes line;
};
// In the order of time. No bucket: none. An empty `type` or `subtype` means any.
StatusOr<std::vector<StoredLine>> ReadLines(NodeLoop* node, const std::string& bucket,
                                            const EpochRange& range, std::string_view type,
                                            std::string_view subtype = {});
// Stores lines as a chunk, and takes those out that it replaces, together.
Status StoreLine(NodeLoop* node, const std::string& bucket, const ChunkKey& key, ByteSpan lines,
                 const std::vector<ChunkKey>& replaced = {});

// A document that one node after another keeps up to date, as chunks whose numbers count its
// versions. Two nodes that both think that it is theirs write the same number, and one of them
// fails. Threads: one caller at a time.
class VersionedDocument {
 public:
  // `node` outlives it.
  VersionedDocument(NodeLoop* node, std::string bucket) : node_(node), bucket_(std::move(bucket)) {}

  // Stores `lines` in the place of `stored`, the versions that there are, the newest last. `key`:
  // of all versions; its number does not matter. Returns the new version's key. ABORTED: another
  // node has written, or died while it did: read what is there, and try again.
  StatusOr<ChunkKey> Store(ChunkKey key, ByteSpan lines, const std::vector<ChunkKey>& stored);

 private:
  NodeLoop* const node_;
  const std::string bucket_;
  std::map<ChunkKey, std::uint64_t> taken_;  // versions that somebody has put; by keys of number 0
};

// The small documents of a bucket's second 0 in dc 1, where definitions are. They are read again
// when the second has changed; else a list is all that a look costs. Threads: any, at once.
class DefinitionCache {
 public:
  using Lines = std::shared_ptr<const std::vector<StoredLine>>;

  // `node` outlives it.
  DefinitionCache(NodeLoop* node, std::string bucket) : node_(node), bucket_(std::move(bucket)) {}

  // None before there is the bucket. `max_age`: what was listed so lately counts.
  StatusOr<Lines> Read(Duration max_age = {});

 private:
  NodeLoop* const node_;
  const std::string bucket_;
  std::mutex mutex_;
  Lines lines_;
  std::uint64_t revision_ = 0;
  Instant listed_at_{};
};

// All that are defined in kViewsBucket.
sql::Views ViewsOf(const std::vector<StoredLine>& lines);
StatusOr<sql::Views> ReadViews(DefinitionCache* lines, Duration max_age = {});

}  // namespace carillon
