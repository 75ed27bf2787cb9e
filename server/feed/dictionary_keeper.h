#pragma once

#include <atomic>
#include <memory>

#include "base/mailbox_thread.h"

namespace carillon {

class BucketStore;
class DictionaryUpkeep;
class NodeLoop;

// Runs a node's DictionaryUpkeep, and has the node refuse chunks that need a removed dictionary.
// It has a thread only in a cluster that has dictionaries. Threads: one caller at a time.
class DictionaryKeeper {
 public:
  // `store` outlives it. Requires: `node` takes no requests yet.
  DictionaryKeeper(NodeLoop* node, BucketStore* store);
  ~DictionaryKeeper() { Stop(); }

  // Starts the thread if it is needed. Call every few seconds; it does not wait.
  void Poll();
  void Stop();

 private:
  void Loop();

  BucketStore* const store_;
  const std::shared_ptr<DictionaryUpkeep> upkeep_;  // shared with the node
  std::atomic<bool> stopping_{false};
  MailboxThread<> thread_;
};

}  // namespace carillon
