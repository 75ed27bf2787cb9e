#pragma once

#include <cstdint>
#include <memory>

#include "base/process/mailbox_thread.h"
#include "collector/pipeline/chunk_store.h"

namespace carillon {

// Creates missing buckets for claims, the records of event ids by which the cluster detects
// duplicates. There is one bucket for each claim lifetime. It uses a thread of its own,
// because the cluster needs time to agree on a new bucket.
//
// Threads: any, at once.
class ClaimBuckets {
 public:
  using Lifetimes = Mailbox<std::uint64_t>;

  // `store` outlives this.
  explicit ClaimBuckets(ChunkStore* store) : store_(store) {}

  void Start() {
    thread_.Start([this] { Loop(); });
  }
  // Stops the thread, after any bucket creation in progress has ended.
  void Stop() { thread_.Stop(); }

  // The queue through which callers ask this object to create a missing bucket for claims (the
  // records of event ids that detect duplicates). They post the claims' lifetime in seconds.
  // Posting a lifetime twice is harmless. The queue may outlive this object.
  std::shared_ptr<Lifetimes> missing() const { return thread_.mailbox(); }

 private:
  void Loop();
  bool Make(std::uint64_t seconds);

  ChunkStore* const store_;
  MailboxThread<std::uint64_t> thread_;
};

}  // namespace carillon
