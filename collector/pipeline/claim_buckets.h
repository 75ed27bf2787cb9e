#pragma once

#include <cstdint>
#include <memory>

#include "base/process/mailbox_thread.h"
#include "collector/pipeline/chunk_store.h"

namespace carillon {

// Makes the buckets that claims are kept in, one for each lifetime, when it turns out that one is
// not there. It has a thread of its own, since the ring takes its time to agree on a new bucket.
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
  // Waits for a bucket that is being made.
  void Stop() { thread_.Stop(); }

  // Post the lifetime of a missing bucket, in seconds. Repeats do no harm. It may outlive this.
  std::shared_ptr<Lifetimes> missing() const { return thread_.mailbox(); }

 private:
  void Loop();
  bool Make(std::uint64_t seconds);

  ChunkStore* const store_;
  MailboxThread<std::uint64_t> thread_;
};

}  // namespace carillon
