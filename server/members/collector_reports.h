#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "base/status.h"
#include "base/time/clock.h"
#include "ring/report/problem.h"

namespace carillon {

// The newest status report of each collector. A collector asks a node for the list of tenants every
// second, rotating among its endpoints, and sends its own status with that request. A report is the
// JSON object of the collector's /status. Its `name`, `spool.id`, and `process_id` together
// identify the collector, because cloned machines share the first two. Nodes exchange their reports
// (CollectorExchange), so each node knows all collectors.
//
// A collector is *silent* if no node has had a report for kCollectorSilence, unless it has
//   * said goodbye: `not_ready` of its last report is "stopping",
//   * been replaced: a collector has started since under its name, or on its spool, or
//   * been forgotten by an admin: a report with "forgotten":true stands for it.
// The reports of such collectors are kept too, because they outrank the older reports that a
// returning node still has.
//
// Threads: any.
class CollectorReports {
 public:
  static constexpr std::size_t kMaxReportBytes = std::size_t{16} << 10;
  static constexpr std::size_t kMaxCollectors = 1'000;
  // A collector that has not reported for this long is forgotten.
  static constexpr Duration kKept = std::chrono::hours(7 * 24);
  // How long a collector is shown that has stopped with an empty spool.
  static constexpr Duration kShownAfterStop = std::chrono::minutes(10);
  // Advice names so many collectors for each kind of problem, and counts the others.
  static constexpr std::size_t kMaxNamed = 10;

  // Replaces the collector's previous report. At kMaxCollectors, it displaces the report of a
  // collector that is not running, preferably one that is not shown. Agents that report through
  // a collector need only a write key, so they give way to collectors, and displace none.
  // INVALID_ARGUMENT: the report is malformed. RESOURCE_EXHAUSTED: too many collectors are running.
  Status Hear(std::string_view report, Instant now);

  // Encodes the reports for other nodes, newest first and up to `max_bytes` in total. Each is one
  // line with its age in ms.
  std::string Encode(Instant now, std::size_t max_bytes) const;
  // Takes the newer reports from lines that were encoded at `at` or later. Skips malformed lines.
  void Merge(std::string_view lines, Instant at);
  // The reports that the other nodes had at `at` are merged. Silence counts up to that time, and
  // only while such calls follow each other, so an outage of the cluster makes no collector silent.
  void HandleExchanged(Instant at);
  // Grows when a collector comes, stops, starts again, or is forgotten.
  std::uint64_t changes() const;

  // A JSON array of the reports that are shown, by name, each with `heard_seconds_ago`.
  std::string Json(Instant now) const;

  // The problems that collectors have listed in status reports of the last 30 s. Each becomes a
  // problem of the cluster with the kind "collector".
  ClusterProblems Problems(Instant now) const;
  // The problems of collectors that are only advice.
  ClusterProblems Advice(Instant now) const;
  // The names of the collectors, by Seal::number. A collector that has replaced another one also
  // has the number of that one.
  std::map<std::uint64_t, std::string> NamesOfWriters() const;
  // The names of the collectors that may have unsent chunks, and do not send them now: those that
  // are silent, have stopped with chunks in their spools, or have dead letters that a refill cannot
  // take after a deletion.
  std::vector<std::string> Absent(Instant now) const;
  bool HasDeadLetters(Instant now) const;
  // For the metrics, by name: for how many seconds each silent collector has been silent, and how
  // many errors of its sources each running agent lists.
  std::map<std::string, double> SilentSeconds(Instant now) const;
  std::map<std::string, double> SourceErrorCounts(Instant now) const;

 private:
  struct Report {
    std::string name;
    std::string json;  // in one line
    ClusterProblems problems;
    ClusterProblems source_problems;
    ClusterProblems advice;  // at most one of each kind
    std::string spool_id;
    Duration uptime{0};
    bool has_stopped = false;
    bool is_forgotten = false;
    bool is_relayed = false;    // of an agent that reports through a collector
    bool holds_events = false;  // waiting chunks or dead letters
    bool has_waiting_chunks = false;
    // Some of its dead letters need a dictionary, or it sends them again without a refill.
    bool needs_deletions_to_wait = false;
    bool has_dead_letters = false;
    Instant heard;
    std::string process_id = {};
    // When the first process that is known on this spool and under this name has started.
    Instant spool_used_since = {};
    std::uint64_t writer = 0;         // Seal::number; 0: none is known
    std::uint64_t former_writer = 0;  // of the process that this one has replaced
  };
  using Key = std::tuple<std::string, std::string, std::string>;  // name, spool, process

  static StatusOr<Report> Parse(std::string_view report);
  static bool IsCurrent(const Report& report, Instant now);
  // These need mutex_ held.
  Status Take(Report report, Instant now);
  // False: `report` itself is replaced.
  bool EraseReplaced(Report* report);
  bool MakeRoom(const Report& report, Instant now);
  std::vector<const Report*> Shown(Instant now) const;
  bool IsSilent(const Report& report) const;

  mutable std::mutex mutex_;
  std::map<Key, Report> reports_;
  std::optional<Instant> exchanged_;  // the last HandleExchanged
  Instant exchanging_since_;          // the first one after a gap
  std::uint64_t changes_ = 0;
};

}  // namespace carillon
