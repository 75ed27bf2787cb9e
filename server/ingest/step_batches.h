#pragma once

#include <functional>
#include <mutex>
#include <utility>
#include <vector>

#include <boost/asio/thread_pool.hpp>

#include "base/time/clock.h"

namespace carillon {

// Runs short steps of many requests on one worker, within one FlushScope. Their calls then reach
// the node together, and share its messages and syncs. No step waits for another request's answer.
// Threads: any.
class StepBatches {
 public:
  using Step = std::function<void()>;

  // `pool` is joined before this object ends. `last_step` ends each batch.
  StepBatches(boost::asio::thread_pool* pool, Duration tick, Step last_step)
      : pool_(pool), tick_(tick), last_step_(std::move(last_step)) {}

  // Runs `step` at once, with the others that come before a worker is free.
  void RunSoon(Step step);
  // Runs `step` when the wall clock next reaches a multiple of `tick`. All nodes choose the same
  // moments, so that their batches share syncs too.
  void RunAtTick(Step step);

 private:
  // Returns whether `step` is the first of its batch.
  bool Add(std::vector<Step>* batch, Step step);
  void Run(std::vector<Step>* batch);

  boost::asio::thread_pool* const pool_;
  const Duration tick_;
  const Step last_step_;
  std::mutex mutex_;
  std::vector<Step> soon_;
  std::vector<Step> at_tick_;
};

}  // namespace carillon
