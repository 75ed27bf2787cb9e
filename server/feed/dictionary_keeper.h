#pragma once

#include <functional>
#include <memory>

#include "feed/bucket_watch.h"
#include "feed/scheduler.h"

namespace carillon {

class DictionaryUpkeep;
struct PutChunkInput;

// Runs a node's DictionaryUpkeep, and recognizes chunks that need a removed dictionary.
// Threads: one caller at a time.
class DictionaryKeeper {
 public:
  explicit DictionaryKeeper(const Runtime& runtime);

  // Returns a check for NodeLoop::SetPutCheck that refuses chunks compressed with a removed
  // dictionary. The function may outlive the keeper.
  std::function<Status(const PutChunkInput&)> PutCheck() const;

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
