#pragma once

#include <cstddef>
#include <deque>
#include <list>
#include <string>
#include <vector>

#include "base/model/chunk_key.h"
#include "server/node/protocol/outbox.h"
#include "server/node/write/replica_writes.h"

namespace carillon {

// Removes chunks of one bucket at their homes: each gets an empty value, which wins against any
// other (ChunkWrite). It is for chunks whose removal is in their manifest.
//
// Each chunk is one ReplicaWrites: a home that is away gets it by a fallback. At most kAtOnce wait
// for enough homes.
//
// The other homes are waited for, too, but not for long: whoever asks one of them by key hears that
// the chunk is gone.
//
//   Start --> waiting --w homes of each have it--> met --the rest answered--> settled
//                  \--too few for one of them--> lost, or stale
//
// Pure. One owner at a time. Memory: O(chunks).
class ChunkRemovals {
 public:
  using Verdict = ReplicaWrites::Verdict;
  static constexpr std::size_t kAtOnce = 64;

  // Call once, first; again to begin anew. Requires: the bucket exists.
  void Start(const std::string& bucket, const std::vector<ChunkKey>& chunks, Outbox* out);
  // A completion of an unknown operation changes nothing.
  void Handle(const WriteDone& done, Outbox* out);
  void HandleTime(Outbox* out);
  // Under a newer cluster state nobody else is asked.
  void Stop();

  Verdict verdict() const { return verdict_; }
  const Status& error() const { return error_; }  // of one that is lost
  bool settled() const { return writes_.empty(); }

 private:
  void GoOn(Outbox* out);

  std::string bucket_;
  std::deque<ChunkKey> waiting_;
  std::list<ReplicaWrites> writes_;  // under way
  Instant patient_until_;
  Verdict verdict_ = Verdict::kMet;
  Status error_;
};

}  // namespace carillon
