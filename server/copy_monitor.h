#pragma once

#include <memory>

#include "feed/bucket_watch.h"
#include "feed/scheduler.h"

namespace carillon {

class CopyReports;
class ServerCore;

// Follows the reports of replications and backups, and turns them into the node's problems and
// metrics. Threads: one caller at a time.
class CopyMonitor {
 public:
  // `runtime.store` must stay valid for as long as `core` serves requests. Requires: `core` takes
  // no requests yet.
  CopyMonitor(ServerCore* core, const Runtime& runtime, std::shared_ptr<CopyReports> reports);

  // Requires: the node has started.
  void Start();
  void Stop() { tasks_.Stop(); }

 private:
  Duration Step();

  BucketStore* const store_;
  const std::shared_ptr<CopyReports> reports_;
  BucketWatch watch_;
  TaskGroup tasks_;
};

}  // namespace carillon
