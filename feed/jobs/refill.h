#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/time/backoff.h"
#include "feed/bucket_store.h"

// A *refill* stores chunks again after a loss: for a restore, a replication, a load, or a repeated
// request. The copy may have missed deletions, a deletion cannot reach lost events, and a lost
// manifest takes the record of earlier deletions with it. So a node applies the bucket's deletion
// jobs to each chunk before it stores the chunk. Design: docs/design/0032-losses.md#refills.
namespace carillon {

struct OldChunk {
  // As the copy lists it. If `value` has another CRC, the caller has had to compress it again.
  ChunkInfo info = {};
  SharedBytes value = {};
  // The chunk is younger than the deletions that finished before this second. 0: not known.
  std::uint64_t written_at = 0;
};

struct RefillRequest {
  enum class Source : std::uint8_t {
    kCopy,      // a backup, or another cluster
    kFollowed,  // the cluster that writes and deletes in the chunks' dc
    kFile,      // a load, which may bring back what no listed job has deleted
    kRepeat,    // a writer's request, which the writer stores itself unless a deletion changes it
    kUnsent,    // a collector's dead letter, which may never have been committed
  };
  std::string bucket = {};
  Source source = Source::kCopy;
  // Undoes the deletions that began after this second.
  std::optional<std::uint64_t> as_of = {};
  // Whether the caller may replace listed chunks by other bytes.
  bool is_admin = false;
};

struct Refilled {
  bool is_stored = true;  // false only for Source::kRepeat: nothing was done
  std::uint64_t deleted_events = 0;
};

inline constexpr std::size_t kMaxRefillChunks = 256;  // of a client's call

// Whether the same chunk may be stored by a later call.
inline bool MayPassInRefill(const Status& error) {
  return IsAway(error) || error.code() == StatusCode::kResourceExhausted;
}

// Calls `task` with each number below `count`, perhaps on several threads.
using RunTasks =
    std::function<void(std::size_t count, const std::function<void(std::size_t)>& task)>;

// Stores and commits what the bucket's deletions leave of each chunk, and returns a result for
// each. That includes deletions that begin during the call. The events get the first key of the
// chunk's chain that can hold them, and replace the chunk's listed predecessors. A chunk that the
// bucket has is not stored again, so a call may be interrupted and repeated on any node.
//
// ALREADY_EXISTS: the key belongs to other events. DATA_LOSS: a deletion has changed the chunk, and
// its job is gone. FAILED_PRECONDITION: as of CheckKeepsMeaning. Other errors: those of `store`.
//
// Threads: any, at once. Cost: two reads of all jobs; a list, a put, and a commit for each chunk.
std::vector<StatusOr<Refilled>> Refill(BucketStore* store, const RefillRequest& request,
                                       std::span<const OldChunk> chunks, const RunTasks& run = {});

}  // namespace carillon
