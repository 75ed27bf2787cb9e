#pragma once

#include <atomic>
#include <memory>

#include "base/process/mailbox_thread.h"
#include "feed/scheduler.h"
#include "server/feed/followers.h"
#include "server/feed/hook_calls.h"
#include "server/query/query_service.h"

namespace carillon {

// Runs a node's Followers on the Scheduler: one task reads the change feed, and the followers'
// steps of work (turns) run as separate tasks.
// Threads: any, at once; Start and Stop one caller.
class FollowerService {
 public:
  struct Options {
    AllowedHosts allowed_hosts = {};
    RunQuery run_query = {};  // null: it runs no alerts
    // Checks that the user who owns an alert may read `bucket` now (AlertServices::may_read).
    std::function<Status(const std::string& owner, const std::string& bucket)> may_read = {};
  };
  // The objects that `parts` points to must outlive the service.
  FollowerService(const NodeContext& parts, const Options& options);
  // For the simulator, which passes its own implementations of the store, views, and hooks in
  // `parts`. The constructor sets `parts.executor` and `parts.on_hook_ended` itself.
  FollowerService(Followers::Parts parts, Scheduler* scheduler);
  ~FollowerService() { Stop(); }

  // Starts the followers. Calls of Take that came earlier wait until then. Requires: the node has
  // started.
  void Start();
  // Stops the followers, and waits at most 30 s for the requests to hooks that are in progress.
  // Consumers' requests (Take) that are waiting, or that come later, get UNAVAILABLE.
  void Stop();

  // Serves a consumer's request for batches. NOT_FOUND: no such consumer group. UNAVAILABLE: this
  // node does not run the group.
  void Take(GroupCall call);

  // The calls of this node's programs, for the hooks that run on all nodes.
  HookCalls* hook_calls() { return &hook_calls_; }

  // The statuses of the followers that this node runs.
  std::vector<FollowerStatus> Statuses() { return followers_.Statuses(); }

 private:
  Followers::Parts WithCallbacks(Followers::Parts parts);
  HookPeers HookPeersOf(const NodeContext& parts);
  void AddReader();
  Duration Step();

  const CancelFlag stopping_ = std::make_shared<std::atomic<bool>>(false);
  const std::unique_ptr<ViewComputer> computer_;
  const Clock* const clock_;
  const std::shared_ptr<Budget> hook_memory_;
  HookCalls hook_calls_;
  Followers followers_;
  Mailbox<GroupCall> calls_;
  std::atomic<bool> is_started_{false};
  Instant tick_at_;
  TaskGroup::TaskId reader_task_;
  TaskGroup reader_;
  TaskGroup turns_;  // stops after the reader, because closing a follower takes a turn
};

}  // namespace carillon
