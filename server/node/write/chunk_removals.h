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

// Removes chunks of one bucket from their replicas by writing an empty value, which wins against
// any other (ChunkWrite). It is for chunks whose manifest already has their removal.
//
// Each chunk gets an ordinary quorum write (ReplicaWrites), so a fallback takes the write for a
// replica that is down. At most kAtOnce chunks wait for their quorum at once.
//
// It also waits briefly for the remaining replicas, so that a read by key from any of them finds
// the chunk removed.
//
// verdict() is kWaiting after Start, and kMet once each chunk's write has its quorum and that brief
// wait is over. It is kLost if a write cannot reach its quorum, and kStale if a replica knows a
// newer ring. settled() is true once no write is in progress.
//
// Pure. One owner at a time. Memory: O(chunks).
class ChunkRemovals {
 public:
  using Verdict = ReplicaWrites::Verdict;
  static constexpr std::size_t kAtOnce = 64;

  // Starts removing `chunks`. Call it before any other method, and again to restart. Requires: the
  // bucket exists.
  void Start(const std::string& bucket, const std::vector<ChunkKey>& chunks, Outbox* out);
  // Takes the result of a write to a replica. Ignores a write that this object did not start.
  void Handle(const WriteDone& done, Outbox* out);
  void HandleTime(Outbox* out);
  // Starts no further writes. Call it when the cluster state has changed.
  void Stop();

  Verdict verdict() const { return verdict_; }
  const Status& error() const { return error_; }  // why a removal failed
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
