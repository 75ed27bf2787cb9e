#include "tools/bench/main_job_bench.h"

#include <algorithm>
#include <map>
#include <thread>
#include <utility>

#include "base/contains.h"
#include "base/model/epoch_set.h"
#include "storage/file_system.h"
#include "tools/bench/bare_job.h"
#include "tools/bench/measurement.h"
#include "tools/bench/old_store.h"
#include "tools/bench/side_loads.h"
#include "tools/bench/steady_setup.h"

namespace carillon {
namespace {

std::string KeptPastOf(const SteadyOptions& options) {
  return fmt::format("{}/carillon-history-{}", options.directory, options.chunks);
}

// An estimate, because some loads take as long as their work does.
std::uint64_t MainJobSeconds(const SteadyOptions& options) {
  std::uint64_t seconds = 0;
  for (const SideLoad load : options.beside) {
    seconds += options.seconds + (NeedsStock(load) ? StockSeconds(options) : 0);
  }
  return seconds;
}

// Segments also expire while the nodes start, and while they come to rest before each load.
std::uint64_t ExpiringSeconds(const SteadyOptions& options) {
  return options.chunks == 0
             ? 0
             : MainJobSeconds(options) + (options.beside.size() * StockSeconds(options));
}

Status CheckMainJobSpace(const SteadyOptions& options) {
  const bool has_past = options.keep && MachineFileSystem()->Exists(KeptPastOf(options));
  const std::uint64_t expiring =
      ExpiringSeconds(options) * options.segment_bytes / options.expire_every_seconds;
  const std::uint64_t bare = options.seconds * std::ranges::count(options.beside, SideLoad::kBare);
  const std::uint64_t written =
      (MainJobSeconds(options) - bare + SecondsThatLoadsWrite(options)) * options.bytes_per_second;
  const std::uint64_t copies = options.nodes + std::ranges::count(options.beside, SideLoad::kJoin) +
                               std::ranges::count(options.beside, SideLoad::kBackup);
  const std::uint64_t sharing = Contains(options.beside, SideLoad::kJoin) ? 0 : options.nodes;
  const std::uint64_t pasts = copies - sharing + (has_past ? 0 : 1);
  const std::uint64_t past = options.chunks * (kHistoryBytesPerChunk + kLargePastBytesPerChunk);
  return CheckBenchSpace(options.directory, (copies * (expiring + written)) + (pasts * past));
}

// Stops the nodes, and gives them the history in the directory `past`.
Status InstallPast(const std::string& past, LocalCluster* cluster, bool copies_segments) {
  RETURN_IF_ERROR(CreateBenchBucket(*cluster, kPastBucket, {.ttl_seconds = 0, .columns = false}));
  cluster->Stop();
  return ClonePast(past, cluster->DataOfAll(), copies_segments);
}

// Has each node count the history, which it would otherwise do beside the main job.
Status CountPast(const LocalCluster& cluster, std::uint64_t chunks) {
  ShowBenchProgress("counting the history");
  ClientOptions connection = PatientConnection(cluster);
  connection.ring_aware = false;
  ASSIGN_OR_RETURN(const auto clients, ConnectClients(connection, cluster.endpoints().size()));
  for (const auto& client : clients) {
    ASSIGN_OR_RETURN(
        const SqlAnswer answer,
        client->Query({.sql = fmt::format("SELECT count(*) FROM {}", kPastBucket), .all = true}));
    const std::int64_t counted = answer.rows.at(0).at(0).integer;
    if (std::cmp_less(counted, chunks)) {
      return DataLoss("the history has {} chunks instead of {}", counted, chunks);
    }
  }
  return OkStatus();
}

// Writes the history once for all nodes. One node counts a large history, and leaves its files.
Status MakePast(SteadyOptions options, const std::string& past) {
  constexpr std::uint64_t kQuicklyCountedChunks = 500'000;
  constexpr auto kCountsSavedWithin = std::chrono::seconds(30);
  ShowBenchProgress("writing the history");
  RETURN_IF_ERROR(WritePast(options.chunks, past));
  if (options.chunks <= kQuicklyCountedChunks) return OkStatus();
  options.nodes = 1;
  ASSIGN_OR_RETURN(const auto cluster, StartSteadyCluster(options));
  RETURN_IF_ERROR(InstallPast(past, cluster.get(), /*copies_segments=*/false));
  RETURN_IF_ERROR(cluster->Restart().status());
  RETURN_IF_ERROR(CountPast(*cluster, options.chunks));
  std::this_thread::sleep_for(kCountsSavedWithin);
  cluster->Stop();
  // Without the files, each node counts for itself.
  (void)MachineFileSystem()->Rename(cluster->DataOf(0) + "/counts", past + "/counts");
  return OkStatus();
}

Status GivePast(const SteadyOptions& options, LocalCluster* cluster) {
  ASSIGN_OR_RETURN(const auto temporary, TemporaryDirectory::Make(options.directory));
  const std::string made = temporary->path() + "/history";
  const std::string past = options.keep ? KeptPastOf(options) : made;
  if (!MachineFileSystem()->Exists(past)) {
    RETURN_IF_ERROR(MakePast(options, made));
    RETURN_IF_ERROR(MachineFileSystem()->Rename(made, past));
  }
  return InstallPast(past, cluster, Contains(options.beside, SideLoad::kJoin));
}

// The first time from `earliest` on at which a load has a third of its seconds left in the hour.
std::uint64_t StartBeforeEndOfHour(const SteadyOptions& options, std::uint64_t earliest) {
  const std::uint64_t before = (options.seconds + 2) / 3;
  return ((((earliest + before) / kHourSeconds) + 1) * kHourSeconds) - before;
}

void SleepUntilSecond(std::uint64_t second) {
  ShowBenchProgress("waiting for the end of the hour");
  std::this_thread::sleep_for(WallTime(std::chrono::seconds(second)) - SystemClock().WallNow());
}

double LoggedSeconds(const SteadyLoad& job) {
  return static_cast<double>(job.commits.took.count() + job.commits.failed);
}

void AddMainJob(BenchFigures* figures, const SteadyLoad& job, double seconds) {
  AddFigure(figures, "written_mb_per_second", "written, MB/s",
            static_cast<double>(job.bytes_written) / 1e6 / seconds, 1);
  AddFigure(figures, "events_per_second", "events a second",
            static_cast<double>(job.events_written) / seconds);
  AddCalls(figures, "commit", "second committed", job.commits);
  AddCalls(figures, "readable", "second read whole", job.new_reads);
  AddBacklog(figures, job);
  AddFigure(figures, "timely_percent", "seconds read within 1 s, %",
            100 * static_cast<double>(job.timely_seconds) / LoggedSeconds(job), 1);
}

class MainJobRun {
 public:
  MainJobRun(const SteadyOptions& options, LocalCluster* cluster)
      : options_(options), cluster_(cluster), chunks_(options), loads_(options, chunks_, cluster) {}

  Status Prepare(BenchFigures* figures) {
    RETURN_IF_ERROR(CreateBenchBucket(*cluster_, kSteadyBucket, {.columns = !options_.no_columns}));
    if (options_.chunks > 0) RETURN_IF_ERROR(GivePast(options_, cluster_));
    cluster_->Stop();
    if (options_.crosses_hour) {
      const std::uint64_t lead = StockSeconds(options_) + 10;  // for the rest of the preparation
      first_load_ = StartBeforeEndOfHour(options_, WallSeconds(SystemClock().WallNow()) + lead);
      SleepUntilSecond(first_load_ - lead);
    }
    if (options_.chunks > 0) {
      RETURN_IF_ERROR(
          WriteExpiringPast(options_, ExpiringSeconds(options_), cluster_->DataOfAll()));
    }
    RETURN_IF_ERROR(loads_.PrepareStopped());
    RETURN_IF_ERROR(ScrubAsFullDisk(options_, *cluster_));
    ASSIGN_OR_RETURN(const Duration start, cluster_->Restart());
    AddCount(figures, "history_chunks", "chunks of the history on each node", options_.chunks);
    AddFigure(figures, "start_ms", "start of a node, ms", InMilliseconds(start));
    if (options_.chunks > 0) RETURN_IF_ERROR(CountPast(*cluster_, options_.chunks));
    return loads_.PrepareRunning();
  }

  StatusOr<BenchFigures> Measure(SideLoad load) {
    if (load == SideLoad::kBare) return MeasureBare();
    BenchFigures figures;
    if (load == SideLoad::kBlobs) {
      ASSIGN_OR_RETURN(const double cores, chunks_.MeasureParse(options_.chunks_per_second()));
      AddFigure(&figures, "parse_cores", "CPU of one decompression and parse, cores", cores, 3);
    }
    if (first_load_ != 0) SleepUntilSecond(std::exchange(first_load_, 0));
    const std::uint64_t hour = WallSeconds(SystemClock().WallNow()) / kHourSeconds;
    ASSIGN_OR_RETURN(const auto meter, NodeMeter::Make(cluster_->connection()));
    ASSIGN_OR_RETURN(const std::vector<NodeUsage> before, meter->Read());
    const auto run = [&] { return loads_.Run(load, &figures); };
    const Stopwatch watch(cluster_->pids());
    double seconds = 0;
    if (options_.idle) {
      RETURN_IF_ERROR(run());
      seconds = watch.seconds();
    } else {
      const HttpNodes http{.addresses = cluster_->HttpAddresses(),
                           .certs = cluster_->connection().login.certs};
      ASSIGN_OR_RETURN(const SteadyLoad job, RunMainJob(options_, chunks_, cluster_->connection(),
                                                        http, load == SideLoad::kBlobs, run));
      seconds = std::max(LoggedSeconds(job), job.seconds);  // a job that falls behind takes longer
      AddMainJob(&figures, job, seconds);
      if (options_.follow != SteadyReaders::kWokenByLogger && options_.readers > 0) {
        const std::uint64_t stored = std::max<std::uint64_t>(job.bytes_written, 1);
        AddFigure(
            &figures, "received_ratio", "bytes that a follower received / stored",
            static_cast<double>(job.bytes_read) / static_cast<double>(stored * options_.readers),
            2);
      }
      const double median = job.new_reads.took.PercentileMs(0.5);
      if (alone_ms_ > 0) {
        AddFigure(&figures, "ratio", "second read whole: p50 / alone", median / alone_ms_, 2);
      } else if (load == SideLoad::kNothing) {
        alone_ms_ = median;
      }
    }
    const BenchCost cost = watch.Read();
    AddFigure(&figures, "seconds", "seconds", seconds);
    AddFigure(&figures, "node_cores", "CPU of all nodes, cores", cost.server_cpu_seconds / seconds,
              3);
    AddFigure(&figures, "client_cores", "CPU of all clients, cores",
              cost.client_cpu_seconds / seconds, 2);
    if (load == SideLoad::kNothing && !options_.idle) alone_cores_ = cost.cpu_seconds() / seconds;
    AddCount(&figures, "hours_ended", "hours that ended",
             (WallSeconds(SystemClock().WallNow()) / kHourSeconds) - hour);
    ASSIGN_OR_RETURN(const std::vector<NodeUsage> nodes, meter->ReadSince(before));
    double expired = 0;
    double lag = 0;
    for (const NodeUsage& node : nodes) {
      expired += node.segments_expired;
      lag = std::max(lag, node.column_lag_seconds);
    }
    AddFigure(&figures, "segments_expired", "segments removed, all nodes", expired);
    AddFigure(&figures, "column_lag_seconds", "lag of columns at the end, s", lag);
    if (load == SideLoad::kOverload) {
      ASSIGN_OR_RETURN(const double rest, AwaitRest(*cluster_, options_));
      AddFigure(&figures, "recovery_seconds", "at rest again after, s", rest);
    }
    return figures;
  }

  // Compares the last runs of `nothing` and `bare`, if there were both.
  void AddBareRatio(BenchFigures* figures) const {
    if (alone_cores_ == 0 || bare_cores_ == 0) return;
    AddFigure(figures, "cpu_against_bare", "CPU of nodes and clients / bare",
              alone_cores_ / bare_cores_, 2);
  }

 private:
  StatusOr<BenchFigures> MeasureBare() {
    ASSIGN_OR_RETURN(const BareJobResult job, RunBareJob(options_, cluster_->CertsOf(0)));
    const auto seconds = static_cast<double>(options_.seconds);
    bare_cores_ = job.cost.cpu_seconds() / std::max(seconds, job.cost.seconds);
    BenchFigures figures;
    AddFigure(&figures, "readable_p50_ms", "second read whole: p50, ms",
              job.reads.PercentileMs(0.5), 1);
    AddFigure(&figures, "readable_max_ms", "second read whole: longest, ms", job.reads.max_ms(), 1);
    AddFigure(&figures, "timely_percent", "seconds read within 1 s, %",
              100 * static_cast<double>(job.timely_seconds) / seconds, 1);
    AddFigure(&figures, "cores", "CPU with the clients, cores", bare_cores_, 3);
    return figures;
  }

  const SteadyOptions& options_;
  LocalCluster* const cluster_;
  const SteadyChunks chunks_;
  SideLoads loads_;
  double alone_ms_ = 0;     // the readers' median beside nothing
  double alone_cores_ = 0;  // of the nodes and the clients
  double bare_cores_ = 0;
  std::uint64_t first_load_ = 0;  // the second at which it begins; 0: at once
};

}  // namespace

StatusOr<BenchFigures> MeasureMainJob(const SteadyOptions& options) {
  RETURN_IF_ERROR(CheckMainJobSpace(options));
  ASSIGN_OR_RETURN(BenchFigures figures, CalibrateMachine(options));
  ASSIGN_OR_RETURN(const auto cluster, StartSteadyCluster(options));
  MainJobRun run(options, cluster.get());
  RETURN_IF_ERROR(run.Prepare(&figures));
  std::map<SideLoad, int> times;
  for (const SideLoad load : options.beside) {
    std::string name(kSideLoadNames.at(static_cast<std::size_t>(load)));
    if (++times[load] > 1) name += std::to_string(times[load]);
    RETURN_IF_ERROR(AwaitRest(*cluster, options).status());
    ShowBenchProgress("running beside " + name);
    StatusOr<BenchFigures> of_load = run.Measure(load);
    RETURN_IF_ERROR(Annotate(of_load.status(), name));
    for (BenchFigure& figure : *of_load) {
      figure.key = fmt::format("{}_{}", name, figure.key);
      figure.title = fmt::format("{}: {}", name, figure.title);
      figures.push_back(std::move(figure));
    }
  }
  run.AddBareRatio(&figures);
  AddPeakMemory(&figures, *cluster);
  return figures;
}

}  // namespace carillon
