#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "base/process/log_pace.h"
#include "base/time/clock.h"
#include "server/access/request_trace.h"
#include "server/access/request_uses.h"

namespace carillon {
// The requests of clients that a node answers: who asks what now, and what it came to since the
// start. Writes a line to the node's log for each that took long, with what it waited for.
// Threads: any.
//
// Cost: 0.3 us a request; what it waited for is looked up for the slow ones only.
class RequestLog {
 public:
  struct Options {
    Duration slow{};                      // requests that take as long are logged; 0: none
    const Clock* clock = &SystemClock();  // outlives the log
    std::function<void(const std::string&)> write;  // a line; null: a warning in the node's log
  };
  explicit RequestLog(Options options) : options_(std::move(options)) {}

  // The node's part: what the requests with the ids from `first` to `last` have waited for, and
  // wait for. Called from any thread.
  using WaitsOf = std::function<std::vector<RequestWait>(std::uint64_t first, std::uint64_t last)>;
  void SetWaitsOf(WaitsOf waits_of);

  // A request that was let in. The log outlives it.
  std::shared_ptr<RequestTrace> Begin(const Visit& visit);

  std::uint64_t slow_requests() const { return slow_requests_; }

  struct Activity {
    std::vector<RequestReport> requests;  // under way, the oldest first
    std::vector<RequestUse> uses;         // as RequestUses::Latest; those under way count so far
  };
  // With at most `most` requests, and none that is open-ended. Cost: a look at all under way.
  Activity Look(std::size_t most) const;

 private:
  friend class RequestTrace;

  using Work = RequestTrace::Work;
  void End(const RequestTrace& trace);
  void LogIfSlow(const RequestTrace& trace, Instant now);
  void Count(const RequestTrace& trace, bool is_over, Instant now, RequestUses* uses) const;
  // Without the waits that only the node knows.
  RequestReport ReportOf(const RequestTrace& trace, Instant now) const;
  void AddWaits(Work work, RequestReport* report) const;

  const Options options_;
  std::atomic<std::uint64_t> slow_requests_{0};
  mutable std::mutex mutex_;  // of what follows
  WaitsOf waits_of_;
  LogPace pace_;
  RequestTrace* oldest_ = nullptr;
  RequestTrace* newest_ = nullptr;
  RequestUses uses_;
};

}  // namespace carillon
