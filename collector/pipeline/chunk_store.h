#pragma once

#include <functional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/model/bucket.h"
#include "base/model/chunk_info.h"
#include "base/model/chunk_key.h"
#include "base/model/claim.h"
#include "base/status.h"
#include "base/time/clock.h"

namespace carillon {

// The interface through which a collector's pipeline stores chunks, normally in the cluster.
//
// Threads: any, at once. Each `done` is called once, on any thread, perhaps before the call
// returns; it must not block.
class ChunkStore {
 public:
  virtual ~ChunkStore() = default;

  // OK: the chunk is on disk. ALREADY_EXISTS: the key holds other bytes.
  virtual void PutChunk(const std::string& bucket, const ChunkKey& key, SharedBytes value,
                        std::function<void(Status)> done) = 0;
  // Stores and commits what the bucket's deletions since the second `made_at` leave of a chunk
  // (feed/jobs/refill.h). UNIMPLEMENTED: this store knows no deletions, so put and commit the
  // chunk.
  virtual void RefillChunk(const std::string& /*bucket*/, const ChunkInfo& /*chunk*/,
                           const SharedBytes& /*value*/, std::uint64_t /*made_at*/,
                           const std::function<void(Status)>& done) {
    done(Unimplemented("this store takes no refills"));
  }
  // Makes stored chunks visible, all together. FAILED_PRECONDITION: a chunk is not stored.
  virtual void CommitSecond(const Commit& commit, std::function<void(Status)> done) = 0;
  // Claims the event ids of `order` in the cluster for `order.owner`, to detect duplicates. Reports
  // within `timeout` whether each id belongs to that owner, belongs to another, or is undecided.
  // NOT_FOUND: no such bucket. After any other error, the ids may or may not be claimed.
  virtual void Claim(const ClaimOrder& order, Duration timeout,
                     std::function<void(StatusOr<std::vector<ClaimVerdict>>)> done) = 0;

  // Creates a bucket, and blocks until the store answers. ALREADY_EXISTS: the name is taken.
  virtual Status CreateBucket(const std::string& name, const BucketChange& properties) = 0;
};

}  // namespace carillon
