#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <string>

#include "base/status.h"
#include "base/time/clock.h"
#include "feed/runtime.h"

namespace carillon {

// Lets a periodic task list a bucket only when the change feed has news of it.
// Threads: one caller at a time.
class BucketWatch {
 public:
  BucketWatch(const Runtime& runtime, std::string bucket);
  ~BucketWatch();

  // Calls `read`, and returns its result, if the bucket exists and
  //
  //   * may have changed since the last successful read began; or
  //   * was last read an hour ago, because the feed does not report expiry.
  //
  // Cost: SharedFeed::PollUnlessRecent, with an age of one second.
  Status ReadIfChanged(const std::function<Status()>& read);
  // The next ReadIfChanged reads in any case.
  void Invalidate() { is_stale_ = true; }

 private:
  bool FeedIsComplete();

  const Runtime runtime_;
  const std::string bucket_;
  std::atomic<bool> is_stale_{true};
  std::uint64_t read_at_seconds_ = 0;
};

// Whether the bucket exists, and is not a user's bucket of that name. Does not wait.
bool HasSystemBucket(const BucketStore& store, const std::string& name);

}  // namespace carillon
