#pragma once

#include <cstddef>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/time/cluster_clock.h"
#include "collector/edge/http_pool.h"
#include "collector/peer_config.h"

namespace carillon {

// Reports the status of an agent with [send] to one of its collectors (AgentRelay), and learns the
// cluster's time from the response. It stays with a collector while that one reports the time, so
// that the reports arrive in order. Threads: one caller at a time.
class AgentReporter {
 public:
  static constexpr Duration kInterval = std::chrono::seconds(5);

  // Asks for the time, and waits a second at most. `clock` outlives the reporter.
  // INVALID_ARGUMENT: the key file is unusable.
  static StatusOr<std::unique_ptr<AgentReporter>> Open(const SendConfig& config,
                                                       ClusterClock* clock);

  // Sends `status` if a report is due. Call it about once a second. It does not wait.
  void Report(std::string status);
  // Sends `status` at once, and waits briefly for the response.
  void SayGoodbye(const std::string& status);
  // The time since a collector last accepted a request; nullopt: none has.
  std::optional<Duration> SinceHeard() const;

 private:
  struct Response {
    int http_status = 0;  // 0: there was none
    bool has_time = false;
  };

  AgentReporter(const SendConfig& config, std::string key, ClusterClock* clock);
  void Send(std::string status);
  // False: the last request is still running after `patience`.
  bool AwaitResponse(Duration patience);

  const std::vector<std::string> urls_;
  const std::string key_;
  ClusterClock* const clock_;
  std::size_t peer_ = 0;             // the collector that is asked
  std::vector<Instant> due_at_;      // for each collector
  std::optional<Instant> heard_at_;  // when a collector last accepted a request
  std::future<Response> response_;
  HttpPool pool_;
};

}  // namespace carillon
