#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "base/process/log_pace.h"
#include "base/process/work.h"
#include "base/time/clock.h"
#include "ring/report/problem.h"
#include "server/access/late_writes.h"
#include "server/access/request_trace.h"
#include "server/access/request_uses.h"
#include "server/access/slow_writes.h"

namespace carillon {
// Tracks the client requests of a node: those in progress, and totals since the start. Logs each
// slow request with what it waited for. Threads: any.
//
// Cost: 0.3 us a request. The waits are looked up only for slow requests.
class RequestLog {
 public:
  struct Options {
    Duration slow{};  // requests that take at least this long are logged; 0: none
    const Clock* clock = &SystemClock();            // outlives the log
    std::function<void(const std::string&)> write;  // a line; null: a warning in the node's log
  };
  explicit RequestLog(Options options) : options_(std::move(options)) {}

  // Supplied by the node: returns the past and current waits of the requests with the ids from
  // `first` to `last`. Called from any thread.
  using WaitsOf = std::function<std::vector<RequestWait>(std::uint64_t first, std::uint64_t last)>;
  void SetWaitsOf(WaitsOf waits_of);

  // Starts the trace of an admitted request. The log outlives the trace.
  std::shared_ptr<RequestTrace> Begin(const Visit& visit);

  std::uint64_t slow_requests() const { return slow_requests_; }
  // The advice `overloaded`, while the writes to this node, which is called `node`, stay slow or
  // far behind.
  ClusterProblems Problems(const std::string& node) const;

  struct Activity {
    std::vector<RequestReport> requests;  // under way, the oldest first
    std::vector<RequestUse> uses;         // as RequestUses::All, including requests in progress
  };
  // Returns the totals by caller, and at most `most` of the requests in progress. Requests that
  // have just begun, or have no fixed end (RequestTrace::SetOpenEnded), are not listed. Cost:
  // O(requests in progress).
  Activity Look(std::size_t most) const;

 private:
  friend class RequestTrace;

  using Work = RequestTrace::Work;
  struct WriteCall {
    SlowWrites spell;
    RequestReport example;   // a recent slow request
    CpuDemand demand;        // when `example` ended
    bool lacks_cpu = false;  // between the last two examples
  };
  bool IsSlow(Duration took) const {
    return options_.slow != Duration::zero() && took >= options_.slow;
  }
  void KeepExample(const RequestTrace& trace, Instant now);
  void End(const RequestTrace& trace);
  void LogIfSlow(const RequestTrace& trace, Instant now);
  void Count(const RequestTrace& trace, bool is_over, Instant now, RequestUses* uses) const;
  // A snapshot of one request. It lacks the waits for other nodes and disks that the node tracks by
  // RequestId; AddWaits adds those.
  RequestReport ReportOf(const RequestTrace& trace, Instant now) const;
  void AddWaits(Work work, RequestReport* report) const;

  const Options options_;
  std::atomic<std::uint64_t> slow_requests_{0};
  mutable std::mutex mutex_;  // guards what follows
  WaitsOf waits_of_;
  LogPace pace_;
  RequestTrace* oldest_ = nullptr;
  RequestTrace* newest_ = nullptr;
  RequestUses uses_;
  std::map<std::string_view, WriteCall> writes_;  // by call
  LateWrites late_writes_;
};

}  // namespace carillon
