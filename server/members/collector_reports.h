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

// The status reports of collectors. Each collector regularly asks a node for the list of tenants,
// rotating among the nodes, and sends its own status with that request. A report is the JSON object
// of the collector's /status, and its `name` identifies the collector. Threads: any.
class CollectorReports {
 public:
  static constexpr std::size_t kMaxReportBytes = std::size_t{16} << 10;
  static constexpr std::size_t kMaxCollectors = 1'000;
  // A collector that has not reported for this long is forgotten.
  static constexpr Duration kKept = std::chrono::minutes(10);

  // Replaces the collector's previous report.
  // INVALID_ARGUMENT: the report is malformed. RESOURCE_EXHAUSTED: there are too many collectors.
  Status Hear(std::string_view report, Instant now);

  // Encodes the reports for other nodes, newest first and up to `max_bytes` in total. Each is one
  // line with its age in ms.
  std::string Encode(Instant now, std::size_t max_bytes) const;

  // The problems that collectors have listed in status reports of the last 30 s. Each becomes a
  // problem of the cluster with the kind "collector".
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

// Merges the nodes' encoded reports into a JSON array: the newest report of each collector, by
// name, with `heard_seconds_ago`. Malformed reports are left out.
std::string CollectorsJson(const std::vector<StatusOr<std::string>>& members);

}  // namespace carillon
