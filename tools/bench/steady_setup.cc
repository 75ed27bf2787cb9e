#include "tools/bench/steady_setup.h"

#include <algorithm>
#include <thread>
#include <utility>

#include <absl/strings/ascii.h>

#include "base/process/log.h"
#include "base/text/units.h"
#include "storage/file_system.h"
#include "tools/bench/benches.h"

namespace carillon {
namespace {

// The default configuration, but for two guards that would keep the run from starting: a node that
// has run for days has waited for its clock, and the benchmark checks the free space itself.
constexpr char kSteadyConfig[] = "clock_settle_seconds = 0\nmin_free_percent = 0\n";

// The MiB/s that a full disk scrubs beyond the configured rate.
std::uint64_t ExtraScrubMib(const SteadyOptions& options) {
  if (options.chunks == 0 || options.idle) return 0;
  return (options.bytes_per_second + (1U << 19)) >> 20;
}

}  // namespace

Status CheckBenchSpace(const std::string& directory, std::uint64_t bytes) {
  ASSIGN_OR_RETURN(const DiskSpace space, MachineFileSystem()->Space(directory));
  if (bytes + (bytes / 20) <= space.free_bytes) return OkStatus();
  return ResourceExhausted("not enough disk space: the run needs {} in {}, and {} are free",
                           FormatBytes(bytes), directory, FormatBytes(space.free_bytes));
}

StatusOr<BenchFigures> CalibrateMachine(const SteadyOptions& options) {
  ShowBenchProgress("measuring the machine");
  const BenchOptions brief{.directory = options.directory,
                           .seconds = std::min(static_cast<double>(options.seconds) / 40, 0.6)};
  BenchFigures figures;
  const auto add = [&](const Measurement& one) {
    std::string key = absl::AsciiStrToLower(one.name);
    std::ranges::replace(key, ' ', '_');
    AddFigure(&figures, fmt::format("machine_{}_mb_per_second", key),
              fmt::format("machine: {}, MB/s", one.name), one.mb_per_second());
  };
  RETURN_IF_ERROR(RunCalibrations(brief, add));
  // A disk that has room for a small run may have none for this file.
  StatusOr<Measurement> file = MeasurePlainFile(brief, 100'000, 16);
  if (file.ok()) {
    file->name = "synced writes";
    add(*file);
  } else {
    LogWarning("cannot measure the disk: {}", Message(file.status()));
  }
  return figures;
}

StatusOr<std::unique_ptr<LocalCluster>> StartSteadyCluster(const SteadyOptions& options) {
  ShowBenchProgress("starting the nodes");
  return LocalCluster::Start(options.nodes, options.directory,
                             {.config = kSteadyConfig, .tls = options.tls});
}

Status ScrubAsFullDisk(const SteadyOptions& options, const LocalCluster& cluster) {
  constexpr std::uint64_t kDefaultScrubMib = 8;
  return cluster.SetConfig(fmt::format("{}scrub_mib_per_second = {}\n", kSteadyConfig,
                                       kDefaultScrubMib + ExtraScrubMib(options)));
}

ClientOptions PatientConnection(const LocalCluster& cluster) {
  ClientOptions patient = cluster.connection();
  patient.timeout = std::chrono::hours(1);
  return patient;
}

Status CreateBenchBucket(const LocalCluster& cluster, const std::string& name,
                         BucketChange properties) {
  properties.n_val = static_cast<std::uint32_t>(cluster.endpoints().size());
  properties.max_chunk_bytes = kMaxChunkBytesLimit;
  ASSIGN_OR_RETURN(const auto client, Client::Connect(cluster.connection()));
  return client->CreateBucket(name, properties).status();
}

StatusOr<double> AwaitRest(const LocalCluster& cluster, const SteadyOptions& options) {
  constexpr double kNoticeSeconds = 4;  // until a node reports the lag of new events
  // Of one node. The scrub and the expiry never stop.
  const double resting_cores = 0.1 + (0.003 * static_cast<double>(ExtraScrubMib(options)));
  ShowBenchProgress("waiting until the nodes are at rest");
  // The history of the main job needs no columns.
  const std::uint64_t for_history = options.beside.empty() ? options.chunks / 2000 : 0;
  const std::uint64_t patience = std::min<std::uint64_t>(5 * options.seconds, 120) + for_history;
  const Stopwatch waited;
  ASSIGN_OR_RETURN(const auto meter, NodeMeter::Make(cluster.connection()));
  do {
    const Stopwatch watch(cluster.pids());
    std::this_thread::sleep_for(std::chrono::seconds(1));
    const BenchCost cost = watch.Read();
    ASSIGN_OR_RETURN(const std::vector<NodeUsage> nodes, meter->Read());
    const bool lags =
        std::ranges::any_of(nodes, [](const NodeUsage& one) { return one.column_lag_seconds > 0; });
    const double cores = cost.server_cpu_seconds / cost.seconds / static_cast<double>(nodes.size());
    if (!lags && cores < resting_cores && waited.seconds() > kNoticeSeconds)
      return waited.seconds();
  } while (waited.seconds() < static_cast<double>(patience));
  LogWarning("the nodes are not at rest after {} s, so the next figures include older work",
             patience);
  return waited.seconds();
}

void AddFigure(BenchFigures* figures, std::string key, std::string text, double value,
               int decimals) {
  figures->push_back(
      {.key = std::move(key), .title = std::move(text), .value = value, .decimals = decimals});
}

void AddCount(BenchFigures* figures, std::string key, std::string text, std::uint64_t count) {
  AddFigure(figures, std::move(key), std::move(text), static_cast<double>(count));
}

double InMilliseconds(Duration time) {
  return std::chrono::duration<double, std::milli>(time).count();
}

void AddCalls(BenchFigures* figures, const std::string& key, const std::string& text,
              const SteadyCalls& calls) {
  if (calls.failed > 0) LogWarning("{}: {}", text, ToString(calls.first_failure));
  AddCount(figures, key + "_failed", text + ": failed", calls.failed);
  AddFigure(figures, key + "_p50_ms", text + ": p50, ms", calls.took.PercentileMs(0.5), 1);
  AddFigure(figures, key + "_p99_ms", text + ": p99, ms", calls.took.PercentileMs(0.99), 1);
}

void AddBacklog(BenchFigures* figures, const SteadyLoad& load) {
  const std::uint64_t writes =
      (load.commits.took.count() + load.commits.failed) * (kSteadyChunksPerSecond + 1);
  AddFigure(figures, "logger_lag_max_ms", "logger begins a second: longest lag, ms",
            InMilliseconds(load.logger_lag), 1);
  AddFigure(figures, "commit_max_ms", "second committed: longest, ms", load.commits.took.max_ms(),
            1);
  AddFigure(figures, "readable_max_ms", "second read whole: longest, ms",
            load.new_reads.took.max_ms(), 1);
  AddCount(figures, "failed_calls", "failed puts, commits, and reads",
           load.puts.failed + load.commits.failed + load.new_reads.failed + load.old_reads.failed);
  AddCount(figures, "repeated_calls", "repeated puts and commits", load.repeated_writes);
  AddFigure(figures, "repeated_percent", "repeated puts and commits, %",
            100 * static_cast<double>(load.repeated_writes) / static_cast<double>(writes), 2);
  AddCount(figures, "repeated_reads", "repeated calls of the readers", load.repeated_reads);
  AddCount(figures, "backlog_ended", "the backlog ended (1: yes)", load.backlog_ended ? 1 : 0);
  AddFigure(figures, "backlog_seconds", "all is read after the last second, s",
            InMilliseconds(load.backlog) / 1000, 1);
}

void AddPeakMemory(BenchFigures* figures, const LocalCluster& cluster) {
  const std::vector<int> pids = cluster.pids();
  AddCount(figures, "peak_memory_mb", "peak memory of a node, MB", PeakMemoryOf(pids) / 1'000'000);
  for (std::size_t i = 0; i < pids.size(); ++i) {
    AddCount(figures, fmt::format("node{}_peak_memory_mb", i + 1),
             fmt::format("peak memory of node{}, MB", i + 1), PeakMemoryOf({pids[i]}) / 1'000'000);
  }
}

}  // namespace carillon
