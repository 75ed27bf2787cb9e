#pragma once

#include <deque>
#include <functional>
#include <mutex>
#include <optional>
#include <string>

#include "base/time/clock.h"
#include "base/time/cluster_clock.h"
#include "collector/edge/collector_metrics.h"
#include "collector/edge/tenant_directory.h"
#include "collector/pipeline/pipeline.h"
#include "ring/report/problem.h"

namespace carillon {

// What the collector knows of the ring it follows, or of those who stand for it.
struct RingContact {
  bool expected = true;                 // false: its events go to its archive alone
  std::string cluster;                  // empty: none was ever heard of
  std::uint64_t version = 0;            // that last changed the tenants
  std::optional<double> seconds_since;  // it was heard; nullopt: not since the start
  bool reachable = false;
  Status trouble;  // with the last question, put, or commit
};

// Where it writes its events as files.
struct ArchiveState {
  std::string place;
  std::uint64_t files = 0;     // since its start
  std::uint64_t left_out = 0;  // chunks that are in no file
  Duration oldest{0};          // since the oldest chunk that is in no file was made
  Status trouble;              // with the last file
};

// GET /status: how a collector fares, as one JSON object (docs/operating/COLLECTORS.md).
// Rates are of the last kWindow. Threads: any.
class StatusPage {
 public:
  static constexpr Duration kWindow = std::chrono::seconds(10);
  // Of today's quotas it names the tenants that sent most.
  static constexpr std::size_t kMaxOfToday = 100;

  struct Sources {
    const CollectorMetrics* metrics = nullptr;
    std::function<PipelineStats()> pipeline;
    std::function<std::shared_ptr<const TenantSnapshot>()> tenants;
    std::function<RingContact()> ring;
    std::function<ArchiveState()> archive;  // may be empty
    std::function<std::string()> not_ready;
    std::function<std::string()> name;          // no other collector has it
    std::function<DayUses()> today;             // of tenants with a quota per day
    std::function<ClusterProblems()> problems;  // may be empty
    const ClusterClock* clock = nullptr;        // may be null
    std::uint64_t spool_limit_bytes = 0;
    std::string version;
    std::uint64_t process_id = 0;  // random
  };
  StatusPage(Sources sources, Instant now);

  // To be called about once a second.
  void Sample(Instant now);
  std::string Render(Instant now) const;

 private:
  struct Point {
    Instant when;
    CollectorTotals totals;
  };
  void AppendRates(const Point& now, std::string* out) const;

  const Sources sources_;
  const Instant began_;
  mutable std::mutex mutex_;
  std::deque<Point> points_;  // of the last kWindow, the oldest first
};

}  // namespace carillon
