#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "base/time/cluster_clock.h"

namespace carillon {

// An agent with [send] posts its /status here, with its write key.
inline constexpr char kAgentStatusPath[] = "/v1/agent-status";

// Passes the reports of agents that cannot reach the cluster on to it, and the cluster's time back.
//
// A write key is not an admin's: the agent's name becomes TENANT/NAME, and of its problems only the
// advice is passed on. So a report cannot replace another tenant's, or make the cluster unhealthy.
//
// Threads: any, at once. Memory: at most kMaxWaiting reports.
class AgentRelay {
 public:
  static constexpr std::size_t kMaxReportBytes = std::size_t{15} << 10;
  static constexpr std::size_t kMaxWaiting = 1'000;
  static constexpr std::size_t kMaxBatchBytes = std::size_t{1} << 20;

  // `clock` outlives it.
  explicit AgentRelay(const ClusterClock* clock) : clock_(clock) {}

  // Keeps `report` for Forward, if there is room, and returns the response's body. An empty report
  // only asks for the time. INVALID_ARGUMENT: the report is malformed or too large.
  StatusOr<std::string> Hear(std::string_view tenant, std::string_view report);

  // Calls `send` once, with the waiting reports. If it returns false, they keep waiting.
  void Forward(const std::function<bool(const std::vector<std::string>&)>& send);

  // The time in a response of Hear. nullopt: it has none.
  static std::optional<ClusterTime> TimeOfResponse(std::string_view body);

 private:
  const ClusterClock* const clock_;
  std::mutex mutex_;
  std::map<std::string, std::string> waiting_;  // the newest report, by name
};

}  // namespace carillon
