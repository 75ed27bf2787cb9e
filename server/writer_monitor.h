#pragma once

#include <map>
#include <memory>
#include <string>

#include "feed/runtime.h"
#include "feed/scheduler.h"
#include "server/members/writer_watch.h"

namespace carillon {

class BucketStore;
class CopyReports;
class MemberReports;
class ServerCore;

// Lists the writers of a bucket. It also watches the buckets of which this node is the owner, and
// turns their writers into the node's advice, metrics, and log lines. Threads: List from any, at
// once; the other functions from one.
class WriterMonitor {
 public:
  // All outlive the monitor. Requires: `core` takes no requests yet.
  WriterMonitor(ServerCore* core, MemberReports* members, const Runtime& runtime);

  // `copies` names the writers that are replications. Requires: no List runs yet.
  void SetCopies(std::shared_ptr<CopyReports> copies) { copies_ = std::move(copies); }
  // Requires: the node has started.
  void Start();
  void Stop() { tasks_.Stop(); }

  // Waits for a list of the current second, and then up to 2 s for the nodes' reports. Errors:
  // those of the list.
  StatusOr<WriterList> List(const std::string& bucket) const;

 private:
  struct Watched {
    WriterWatch watch;
    Instant listed_at = Instant::min();
  };
  struct Published;

  Duration Step();
  void Watch(const std::string& bucket, Watched* watched);
  void CheckSilence(const std::string& bucket) const;
  void Publish();
  WriterList KnownWriters(const std::string& bucket) const;
  StatusOr<WriterList> ListOwn(const std::string& bucket) const;
  void AddReports(const std::string& bucket, WriterList* list) const;
  void RecordGivenUp(const std::string& bucket, const WriterList& list,
                     const std::vector<WriterStatus>& given_up);

  ServerCore* const core_;
  MemberReports* const members_;
  BucketStore* const store_;
  std::shared_ptr<CopyReports> copies_;
  const std::shared_ptr<Published> published_;  // shared with the core
  std::map<std::string, Watched> watched_;      // by bucket
  TaskGroup tasks_;
};

}  // namespace carillon
