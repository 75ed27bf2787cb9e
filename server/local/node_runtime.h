#pragma once

#include "feed/runtime.h"
#include "feed/scheduler.h"
#include "feed/shared_feed.h"
#include "server/local/local_store.h"

namespace carillon {

// Owns what a node's background services share (Runtime): the access to buckets, the change feed,
// and the scheduler. It outlives all those services.
struct NodeRuntime {
  // `node` and `clock` outlive it.
  NodeRuntime(NodeLoop* node, const Clock* clock) : store(node, clock) {}

  Runtime parts() { return {.store = &store, .feed = &feed, .scheduler = &scheduler}; }

  LocalStore store;
  SharedFeed feed{&store};
  Scheduler scheduler;
};

}  // namespace carillon
