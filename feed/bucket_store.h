#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/chunk/basic_bucket_store.h"
#include "base/model/bucket.h"
#include "base/model/listings.h"
#include "base/status.h"
#include "base/time/clock.h"

namespace carillon {

// The cluster's buckets, as code inside a node sees them: followers, the catalog, and jobs. That
// code has no other way to the network, the disks, or the time. So it runs unchanged in a node
// (server/local) and in the simulator. This class adds the calls that a client cannot serve.
class BucketStore : public BasicBucketStore {
 public:
  // These do not wait.
  virtual const Clock& clock() const = 0;
  // nullopt: no such bucket.
  virtual std::optional<BucketProperties> FindBucket(const std::string& name) const = 0;
  // Whether the formats of this version may be stored (`carillon ring upgrade --finish`).
  virtual bool IsUpgraded() const = 0;
  // Whether a chunk that a shortened ttl hides can get a successor, which needs level 5.
  virtual bool ReplacesHiddenChunks() const { return false; }
  // Whether this node is the first live replica of a key, by the ring of this moment. Work that one
  // node does for the cluster is named by a key. Two nodes may both own it for a while.
  using IsOwner = std::function<bool(const std::string& bucket, const ChunkKey& key)>;
  virtual IsOwner Ownership() const = 0;

  // The tokens of all hours that `range` overlaps. A partial list is an error (ListIsPartial),
  // unless the caller takes the mark.
  StatusOr<HoursAnswer> ListTokens(const std::string& bucket, const EpochRange& range,
                                   bool takes_partial = false);
  // One page, of all buckets.
  virtual StatusOr<ChangesAnswer> ListChanges(const ChangeCursor& cursor) = 0;

  std::uint64_t NowSeconds() const { return WallSeconds(clock().WallNow()); }

 protected:
  // One page of the node's answer to ListTokens, partial or not.
  virtual StatusOr<HoursAnswer> ListHours(const std::string& bucket, const EpochRange& range) = 0;
};

// All chunks of `range`, by time. Memory: 200 bytes a chunk.
StatusOr<std::vector<ChunkInfo>> ListChunks(BucketStore* store, const std::string& bucket,
                                            const EpochRange& range, const ListFilter& filter);
// One commit for each run of keys with the same second and dc, or several if the run is long.
Status RemoveChunks(BucketStore* store, const std::string& bucket,
                    const std::vector<ChunkKey>& keys);

}  // namespace carillon
