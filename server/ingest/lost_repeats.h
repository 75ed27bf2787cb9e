#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>

#include <boost/asio/thread_pool.hpp>

#include "server/ingest/event_cutter.h"
#include "server/local/local_store.h"

namespace carillon {

// A request may repeat a chunk whose deletion a loss has made the cluster forget, or that a
// deletion could not reach. This class passes such chunks through feed/jobs/refill.h, on threads
// that start with the first one. Threads: any, at once.
class LostRepeats {
 public:
  // Both outlive it.
  LostRepeats(NodeLoop* node, const Clock* clock) : store_(node, clock) {}
  ~LostRepeats();  // waits for the checks

  // Whether a chunk of this second needs a Check, because it may lie in a loss. Live seconds do
  // not while the loss has no end yet, so that their writes never depend on the list of jobs.
  bool Covers(const std::string& bucket, Epoch epoch) const;

  // If deletions change `chunk`, it stores what they leave. Calls `done` once, on another thread,
  // with the number of deleted events; 0: the caller must store the chunk. `written_at`: as in
  // OldChunk. UNAVAILABLE: the check has waited too long for a thread.
  void Check(std::string bucket, ChunkToWrite chunk, std::uint64_t written_at,
             std::function<void(StatusOr<std::uint64_t>)> done);

 private:
  LocalStore store_;
  std::once_flag started_;
  std::unique_ptr<boost::asio::thread_pool> pool_;
};

}  // namespace carillon
