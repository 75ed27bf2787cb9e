#include "feed/bucket_store.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace carillon {

StatusOr<std::vector<ChunkInfo>> ListChunks(BucketStore* store, const std::string& bucket,
                                            const EpochRange& range, const ListFilter& filter) {
  std::vector<ChunkInfo> chunks;
  RETURN_IF_ERROR(ForEachPage(store, bucket, range, filter, [&](SecondsAnswer& page) {
    for (Second& second : page.seconds)
      std::ranges::move(second.chunks, std::back_inserter(chunks));
    return OkStatus();
  }));
  return chunks;
}

StatusOr<Epoch> FindFirstStored(BucketStore* store, const std::string& bucket) {
  const BucketEdges edges = store->Edges(bucket);
  for (Epoch from = edges.stored; from < edges.shown;) {
    ASSIGN_OR_RETURN(const SecondsAnswer page,
                     store->ListSeconds(bucket, {.first = from, .limit = edges.shown},
                                        {.max_chunks = 1, .with_hidden = true}));
    if (!page.seconds.empty()) return page.seconds.front().epoch;
    from = page.next_from.value_or(edges.shown);
  }
  return edges.shown;
}

BucketEdges BucketStore::Edges(const std::string& name) const {
  const std::optional<BucketProperties> bucket = FindBucket(name);
  return EdgesOf({.ttl_seconds = bucket ? bucket->ttl_seconds : 0}, NowSeconds());
}

StatusOr<HoursAnswer> BucketStore::ListTokens(const std::string& bucket, const EpochRange& range,
                                              bool takes_partial) {
  HoursAnswer all;
  for (std::optional<Epoch> from = range.first; from && *from < range.limit;) {
    ASSIGN_OR_RETURN(
        HoursAnswer page,
        RefusePartial(ListHours(bucket, {.first = *from, .limit = range.limit}), takes_partial));
    all.tokens.merge(page.tokens);
    all.partial = all.partial || page.partial;
    from = page.next_from;
  }
  return all;
}

Status RemoveChunks(BucketStore* store, const std::string& bucket,
                    const std::vector<ChunkKey>& keys) {
  for (std::size_t at = 0; at < keys.size();) {
    Commit commit{.bucket = bucket, .epoch = keys[at].epoch, .dc = keys[at].dc};
    while (at < keys.size() && keys[at].epoch == commit.epoch && keys[at].dc == commit.dc &&
           commit.chunks.size() < kMaxChunksPerCommit) {
      commit.chunks.push_back(RemovalLine(keys[at++]));
    }
    RETURN_IF_ERROR(store->CommitSecond(std::move(commit)));
  }
  return OkStatus();
}

}  // namespace carillon
