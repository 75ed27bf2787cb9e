#pragma once

namespace carillon {

class BucketStore;
class Scheduler;
class SharedFeed;

// What a node's background services (followers, jobs) run on: access to the buckets, the change
// feed, and the scheduler. All three outlive their users.
struct Runtime {
  BucketStore* store = nullptr;
  SharedFeed* feed = nullptr;
  Scheduler* scheduler = nullptr;
};

}  // namespace carillon
