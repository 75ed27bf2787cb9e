#pragma once

#include <memory>
#include <string>

#include "tools/bench/figures.h"
#include "tools/bench/local_cluster.h"
#include "tools/bench/steady_load.h"

// The preparation and the figures that both workloads of `carillon bench steady` share.
namespace carillon {

inline constexpr std::uint64_t kHistoryBytesPerChunk = 300;  // log and index

// RESOURCE_EXHAUSTED: `directory` lacks `bytes` and a margin.
Status CheckBenchSpace(const std::string& directory, std::uint64_t bytes);
// Measures memcpy, CRC32C, loopback TCP, and synced writes to options.directory.
StatusOr<BenchFigures> CalibrateMachine(const SteadyOptions& options);

StatusOr<std::unique_ptr<LocalCluster>> StartSteadyCluster(const SteadyOptions& options);
// From their next start on, the nodes scrub as those with a full disk do: the default rate, and as
// much as the logger writes (Store::Scrub). Nodes without a history or a logger keep the default.
Status ScrubAsFullDisk(const SteadyOptions& options, const LocalCluster& cluster);
// Its calls may take an hour.
ClientOptions PatientConnection(const LocalCluster& cluster);
// The bucket has a replica on each node, and takes the largest chunks.
Status CreateBenchBucket(const LocalCluster& cluster, const std::string& name,
                         BucketChange properties);

// Waits until no events lack their columns and the nodes have been nearly idle for a second, and
// returns the seconds that this took. It gives up with a warning after a time that grows with the
// options' history and duration.
StatusOr<double> AwaitRest(const LocalCluster& cluster, const SteadyOptions& options);

void AddFigure(BenchFigures* figures, std::string key, std::string text, double value,
               int decimals = 0);
void AddCount(BenchFigures* figures, std::string key, std::string text, std::uint64_t count);
// Adds the failures, the median, and the p99, and logs the first failure.
void AddCalls(BenchFigures* figures, const std::string& key, const std::string& text,
              const SteadyCalls& calls);
// Adds the logger's lag, the calls that were repeated or failed, and how the backlog ended.
void AddBacklog(BenchFigures* figures, const SteadyLoad& load);
// Adds the peak memory of each node since its start, and the greatest of them.
void AddPeakMemory(BenchFigures* figures, const LocalCluster& cluster);
double InMilliseconds(Duration time);

}  // namespace carillon
