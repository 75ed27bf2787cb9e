#pragma once

#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "base/time/clock.h"
#include "ring/report/problem.h"

namespace carillon {

// What collectors say of themselves: each asks one node after the other for the ring's tenants, and
// tells with that how it fares. A report is an object of JSON, the collector's /status, and its
// `name` says whose it is. Threads: any.
class CollectorReports {
 public:
  static constexpr std::size_t kMaxReportBytes = std::size_t{16} << 10;
  static constexpr std::size_t kMaxCollectors = 1'000;
  // Who has said nothing for so long is forgotten.
  static constexpr Duration kKept = std::chrono::minutes(10);

  // Takes the place of what the same collector said before. INVALID_ARGUMENT: no such report;
  // RESOURCE_EXHAUSTED: there are too many collectors.
  Status Hear(std::string_view report, Instant now);

  // For other members: a line each, with its age in ms. Those that are no longer than `max_bytes`
  // together, the newest first.
  std::string Encode(Instant now, std::size_t max_bytes) const;

  // The `problems` of the collectors that have reported lately, each of the kind "collector".
  ClusterProblems Problems(Instant now) const;

 private:
  struct Report {
    std::string json;
    ClusterProblems problems;
    Instant heard;
  };
  mutable std::mutex mutex_;
  std::map<std::string, Report> by_name_;
};

// What members have heard, as an array of JSON: the newest report of each collector, by name,
// with `heard_seconds_ago`. What is malformed is left out.
std::string CollectorsJson(const std::vector<StatusOr<std::string>>& members);

}  // namespace carillon
