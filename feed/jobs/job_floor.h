#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "feed/bucket_store.h"

// Records which jobs have been removed, in one small document. A merge forgets the removals of a
// job's versions, so a disk that is restored from a copy can bring back a version that says
// "running". That job would delete the events that were loaded since. Errors are those of the
// BucketStore. Threads: any. Design: docs/design/0029-merging-progress.md.
namespace carillon {

struct JobFloor {
  // Every job that was created before this second is removed, except those in `kept`.
  Epoch before = {};
  std::set<std::string> kept = {};
  std::vector<ChunkKey> versions = {};  // of the document, the newest last; empty: none is stored

  // `job`: a version of a job, or the key that they share (JobKeyOf).
  bool Covers(const ChunkKey& job) const {
    return job.epoch < before && !kept.contains(job.subtype);
  }
};

// The key that the versions of the document share.
ChunkKey JobFloorKey();

// Needs a complete list. DATA_LOSS: the document is malformed.
StatusOr<JobFloor> ReadJobFloor(BucketStore* store);

// Moves `floor` to the second `before`, and stores it. It then covers all older jobs but those of
// `staying`. ABORTED: another node has changed the document; read it again.
Status RaiseJobFloor(BucketStore* store, Epoch before, const std::vector<ChunkKey>& staying,
                     JobFloor* floor);

}  // namespace carillon
