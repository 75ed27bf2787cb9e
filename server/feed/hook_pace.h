#pragma once

#include <cstdint>

#include "feed/hooks/hook.h"
#include "feed/shared_feed.h"

namespace carillon {

// Ties a hook to the writers of its bucket. It finds the seconds that the hook may deliver: those
// that are complete and as old as its delay. While writers are live, it also seals the hook's
// results, as the writer "hook.NAME" of their bucket.
//
// Threads: one caller at a time. A call may wait for the cluster.
class HookPace {
 public:
  // All arguments outlive it.
  HookPace(BucketStore* store, SharedFeed* feed, const Hook* hook)
      : store_(store), feed_(feed), hook_(*hook) {}

  // Call it once in each turn. Returns the first second that may not be delivered yet. `end`: the
  // first that has not been. `known_until`: as in Sink::Turn. Cost: up to four lists a second.
  StatusOr<std::uint64_t> FindLimit(std::uint64_t end, std::uint64_t known_until);
  // The time until the oldest of the seconds `pending` may be due.
  Duration UntilDue(const EpochSet& pending) const;

  // Seals the results before the second `end`, or leaves if no writer is live any more. Returns the
  // pause before the next call. A later call makes up for a failure.
  Duration SealResults(std::uint64_t end, bool may_seal);
  // Readers of the results stop waiting for the hook.
  void Leave();
  // Forgets all, because another node may run the hook.
  void Reset() { state_ = {}; }

 private:
  struct State {
    std::uint64_t limit = 0;
    std::uint64_t next_limit = 0;  // for the next turn, which has the changes of its seconds
    Instant list_at;
    bool has_listed = false;
    bool has_writers = false;
    bool may_be_live = false;  // as a writer
    std::uint64_t sealed_end = 0;
  };

  BucketStore* const store_;
  SharedFeed* const feed_;
  const Hook& hook_;
  State state_;
};

}  // namespace carillon
