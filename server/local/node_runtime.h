#pragma once

#include "feed/runtime.h"
#include "feed/scheduler.h"
#include "feed/shared_feed.h"
#include "server/local/local_store.h"

namespace carillon {

// Owns the parts of a node's Runtime. It outlives all services above the core.
struct NodeRuntime {
  // `node` and `clock` outlive it.
  NodeRuntime(NodeLoop* node, const Clock* clock) : store(node, clock) {}

  Runtime parts() { return {.store = &store, .feed = &feed, .scheduler = &scheduler}; }

  LocalStore store;
  SharedFeed feed{&store};
  Scheduler scheduler;
};

}  // namespace carillon
