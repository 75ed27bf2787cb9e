#pragma once

#include <memory>

#include "base/mailbox_thread.h"

namespace carillon {

class BucketStore;
class CopyReports;
class ServerCore;

// Follows the reports of replications and backups, and turns them into the node's problems and
// metrics. It has a thread only in a cluster that has reports. Threads: one caller at a time.
class CopyMonitor {
 public:
  // `store` outlives the calls of `core`. Requires: `core` takes no requests yet.
  CopyMonitor(ServerCore* core, BucketStore* store, std::shared_ptr<CopyReports> reports);

  // Starts the thread if it is needed. Call every few seconds; it does not wait.
  void Poll();
  // Requires: no later Poll.
  void Stop() { thread_.Stop(); }

 private:
  BucketStore* const store_;
  const std::shared_ptr<CopyReports> reports_;
  MailboxThread<> thread_;
};

}  // namespace carillon
