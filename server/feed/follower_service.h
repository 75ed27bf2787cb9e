#pragma once

#include <memory>

#include "base/mailbox_thread.h"
#include "feed/worker_pool.h"
#include "server/feed/followers.h"
#include "server/query/query_service.h"

namespace carillon {

// The threads of a node's Followers: one that reads the feed, and a pool for the turns of all.
// Threads: any, at once; Start and Stop one caller.
class FollowerService {
 public:
  struct Options {
    AllowedHosts allowed_hosts = {};
    RunQuery run_query = {};  // null: it runs no alerts
    // As of AlertServices.
    std::function<Status(const std::string& owner, const std::string& bucket)> may_read = {};
  };
  // All of `parts` outlives it.
  FollowerService(const NodeContext& parts, const Options& options);
  ~FollowerService() { Stop(); }

  // Until then calls wait. Requires: the node has started.
  void Start();
  // Waits for the requests to hooks that are under way, 30 s at most. Answers the calls that wait,
  // and those that come later, with UNAVAILABLE.
  void Stop();

  // Of a group that this node runs; else UNAVAILABLE.
  void Take(GroupCall call);

  // Of the followers that this node runs.
  std::vector<FollowerStatus> Statuses() { return followers_.Statuses(); }

 private:
  void Loop();

  const CancelFlag stopping_ = std::make_shared<std::atomic<bool>>(false);
  const std::unique_ptr<ViewComputer> computer_;
  WorkerPool pool_;
  Followers followers_;
  MailboxThread<GroupCall> thread_;
};

}  // namespace carillon
