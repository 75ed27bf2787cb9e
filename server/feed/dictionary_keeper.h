#pragma once

#include <memory>

#include "feed/bucket_watch.h"
#include "feed/scheduler.h"

namespace carillon {

class DictionaryUpkeep;
class NodeLoop;

// Runs a node's DictionaryUpkeep, and has the node refuse chunks that need a removed dictionary.
// Threads: one caller at a time.
class DictionaryKeeper {
 public:
  // Requires: `node` takes no requests yet.
  DictionaryKeeper(NodeLoop* node, const Runtime& runtime);

  // Requires: the node has started.
  void Start();
  void Stop() { tasks_.Stop(); }

 private:
  Duration Step();
  void SweepIfDue();

  const Clock* const clock_;
  const std::shared_ptr<DictionaryUpkeep> upkeep_;  // shared with the node
  BucketWatch watch_;
  bool needs_sweep_ = false;
  Instant sweep_at_;
  TaskGroup tasks_;
};

}  // namespace carillon
