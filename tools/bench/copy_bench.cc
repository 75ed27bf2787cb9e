// `carillon bench copy`: what the copier moves, against a range read of the same chunks.
#include <malloc.h>
#include <unistd.h>

#include <algorithm>
#include <functional>
#include <memory>

#include "base/checksum.h"
#include "client/read/client_bucket_store.h"
#include "feed/services/backup/bucket_restore.h"
#include "feed/services/cluster/cluster_side.h"
#include "feed/services/copy/copier.h"
#include "tools/bench/benches.h"
#include "tools/bench/figures.h"
#include "tools/bench/local_cluster.h"
#include "tools/bench/memory_touch.h"
#include "tools/bench/second_load.h"
#include "tools/bench/socket_bytes.h"
#include "tools/bench/steady_bench.h"

namespace carillon {
namespace {

constexpr char kCopyBenchBucket[] = "copied";
constexpr std::uint64_t kSecondsOfIdleHour = 10;

// One way of moving all values.
struct CopyBenchMove {
  std::string name;
  double mb_per_second = 0;
  double cpu_seconds_per_gb = 0;  // of this process and the nodes
  double peak_mb = 0;             // resident in this process, during the move
  double link_per_value = 0;      // TCP payload to and from the source, per byte of the values
};

struct BenchCluster {
  static StatusOr<BenchCluster> Start(const std::string& directory) {
    ASSIGN_OR_RETURN(auto nodes, LocalCluster::Start(1, directory));
    ASSIGN_OR_RETURN(auto client, Client::Connect(nodes->connection()));
    return BenchCluster{std::move(nodes), std::move(client)};
  }
  Status CreateBucket(const std::string& name) const {
    return client->CreateBucket(name, {.ttl_seconds = 0}).status();
  }

  std::unique_ptr<LocalCluster> nodes;
  std::unique_ptr<Client> client;
};

// A backup of one bucket in a temporary directory.
struct BenchBackup {
  static StatusOr<std::unique_ptr<BenchBackup>> Open(const std::string& parent,
                                                     const std::string& bucket) {
    ASSIGN_OR_RETURN(auto directory, TemporaryDirectory::Make(parent));
    ASSIGN_OR_RETURN(auto destination, Destination::Open(directory->path()));
    return std::make_unique<BenchBackup>(std::move(directory), std::move(destination), bucket);
  }
  BenchBackup(std::unique_ptr<TemporaryDirectory> own_directory,
              std::unique_ptr<Destination> own_destination, const std::string& bucket)
      : directory(std::move(own_directory)),
        destination(std::move(own_destination)),
        side(&repository, &packs, {.name = bucket}) {}

  std::unique_ptr<TemporaryDirectory> directory;
  std::unique_ptr<Destination> destination;
  backup::Repository repository{destination.get(), SystemEnvironment(), Duration(0)};
  backup::PackWriter packs{&repository};
  backup::BackupSide side;
};

// Stores the first `chunks` chunks of a SteadySecond in each of `epochs`, all with one value.
Status FillSeconds(ClusterSide* side, const std::vector<Epoch>& epochs, std::size_t chunks,
                   std::size_t chunk_bytes) {
  Bytes bytes = RandomBytes(chunk_bytes, 1);
  const ChunkInfo like{.events = 1,
                       .raw_bytes = bytes.size(),
                       .value_bytes = static_cast<std::uint32_t>(bytes.size()),
                       .value_crc = Crc32c(bytes)};
  const SharedBytes value(std::move(bytes));
  constexpr std::size_t kSecondsAtOnce = 50;
  for (std::size_t first = 0; first < epochs.size(); first += kSecondsAtOnce) {
    std::vector<Commit> commits;
    for (std::size_t i = first; i < std::min(epochs.size(), first + kSecondsAtOnce); ++i) {
      Commit& commit = commits.emplace_back(SteadySecond(epochs[i], like));
      commit.bucket = side->bucket();
      commit.chunks.resize(chunks);
      for (const ChunkInfo& chunk : commit.chunks) side->StartPut(chunk, value);
    }
    for (const Status& put : side->FinishPuts()) RETURN_IF_ERROR(put);
    for (const Status& commit : side->CommitAll(commits)) RETURN_IF_ERROR(commit);
  }
  return OkStatus();
}

class CopyBench {
 public:
  CopyBench(const CopyBenchOptions& options, BenchCluster source, BenchCluster target)
      : options_(options), source_(std::move(source)), target_(std::move(target)) {
    const std::uint64_t second_bytes = kSteadyChunksPerSecond * options.chunk_bytes;
    const std::uint64_t count = std::max<std::uint64_t>(options.bytes / second_bytes, 1);
    for (std::uint64_t i = count; i > 0; --i) epochs_.emplace_back(now_ - i);
    value_bytes_ = count * second_bytes;
  }

  Status Run(Session* session) {
    RETURN_IF_ERROR(source_.CreateBucket(kCopyBenchBucket));
    RETURN_IF_ERROR(target_.CreateBucket(kCopyBenchBucket));
    ClusterSide from(SystemEnvironment(), source_.client.get(), kCopyBenchBucket);
    ClusterSide to(SystemEnvironment(), target_.client.get(), kCopyBenchBucket);
    RETURN_IF_ERROR(MeasureDisk());
    RETURN_IF_ERROR(Measure("write", [&] {
      return FillSeconds(&from, epochs_, kSteadyChunksPerSecond, options_.chunk_bytes);
    }));
    RETURN_IF_ERROR(Measure("range read", [&] { return ReadAll(); }));
    const double range_read = moves_.back().mb_per_second;
    RETURN_IF_ERROR(Measure("replication", [&] { return CopyAll(&from, &to); }));
    RETURN_IF_ERROR(MeasureBackup(&from));
    RETURN_IF_ERROR(MeasureIdlePasses(options_.hours / 10));
    RETURN_IF_ERROR(MeasureIdlePasses(options_.hours));
    std::ranges::stable_sort(idle_passes_, {},
                             [](const BenchFigures& row) { return row[0].value; });
    return session->out().Write(Print(session->json(), range_read));
  }

 private:
  struct Usage {
    BenchCost cost;  // with the CPU time of the nodes
    std::uint64_t link_bytes = 0;
  };

  std::string Print(bool in_json, double range_read) const {
    std::vector<BenchFigures> moves;
    for (const CopyBenchMove& move : moves_) {
      moves.push_back({{"name", "move", move.name},
                       {"mb_per_second", "MB/s", move.mb_per_second},
                       {"of_range_read", "of range read", move.mb_per_second / range_read, 2},
                       {"cpu_seconds_per_gb", "CPU s/GB", move.cpu_seconds_per_gb, 2},
                       {"peak_mb", "peak MB", move.peak_mb},
                       {"link_per_value", "link/values", move.link_per_value, 4}});
    }
    if (!in_json) return FigureRowsInTable(moves) + "\n" + FigureRowsInTable(idle_passes_);
    JsonWriter json;
    WriteFigureRows(moves, &json.BeginObject().Key("moves"));
    WriteFigureRows(idle_passes_, &json.Key("idle_passes"));
    return json.EndObject().Take() + "\n";
  }

  StatusOr<Usage> UsageOfWork(const std::function<Status()>& work) const {
    const std::string& address = source_.nodes->endpoints().front();
    const std::uint64_t link_bytes = SocketBytesWith(address);
    const Stopwatch watch({source_.nodes->pids()[0], target_.nodes->pids()[0]});
    RETURN_IF_ERROR(work());
    return Usage{.cost = watch.Read(), .link_bytes = SocketBytesWith(address) - link_bytes};
  }

  Status PrepareMachine() const {
    if (options_.drop_caches) RETURN_IF_ERROR(DropPageCache());
    if (options_.touch_gb == 0) return OkStatus();
    return TouchMemory(options_.touch_gb * 1'000'000'000).status();
  }

  // With as many values under way as a copier has.
  Status MeasureDisk() {
    RETURN_IF_ERROR(PrepareMachine());
    const BenchOptions plain{.directory = options_.directory,
                             .seconds = std::min(static_cast<double>(value_bytes_) / 1e9, 3.0)};
    const std::size_t values = std::clamp<std::size_t>(
        ClusterSide::kMaxBytesUnderWay / options_.chunk_bytes, 1, ClusterSide::kMaxPutsUnderWay);
    ASSIGN_OR_RETURN(const Measurement file, MeasurePlainFile(plain, options_.chunk_bytes, values));
    moves_.push_back({.name = "plain file",
                      .mb_per_second = file.mb_per_second(),
                      .cpu_seconds_per_gb = file.cpu_seconds_per_gb()});
    return OkStatus();
  }

  Status Measure(const std::string& name, const std::function<Status()>& move) {
    RETURN_IF_ERROR(PrepareMachine());
    // Each move is a process of its own in use, so it does not count what the others have left.
    ::malloc_trim(0);
    ResetPeakMemory({::getpid()});
    ASSIGN_OR_RETURN(const Usage usage, UsageOfWork(move));
    const auto bytes = static_cast<double>(value_bytes_);
    moves_.push_back({.name = name,
                      .mb_per_second = bytes / 1e6 / usage.cost.seconds,
                      .cpu_seconds_per_gb = usage.cost.cpu_seconds() * 1e9 / bytes,
                      .peak_mb = static_cast<double>(OwnUsage().peak_resident_bytes) / 1e6,
                      .link_per_value = static_cast<double>(usage.link_bytes) / bytes});
    return OkStatus();
  }

  Status CheckMoved(std::uint64_t bytes) const {
    return bytes == value_bytes_ ? OkStatus()
                                 : DataLoss("the benchmark transferred {} bytes, but expected {}",
                                            bytes, value_bytes_);
  }

  Status ReadAll() const {
    const EpochRange range{.first = epochs_.front(), .limit = Epoch(now_)};
    ASSIGN_OR_RETURN(
        const RangeSize read,
        ReadWholeRange(source_.client.get(), {.bucket = kCopyBenchBucket, .range = range}));
    return CheckMoved(read.bytes);
  }

  Status CopyAll(CopySide* from, CopySide* to) const {
    Copier copier(from, to, &SystemClock(), {});
    HourSchedule hours;
    RETURN_IF_ERROR(copier.RunPass(&hours));
    return CheckMoved(copier.totals().value_bytes);
  }

  Status MeasureBackup(ClusterSide* from) {
    ASSIGN_OR_RETURN(const auto saved, BenchBackup::Open(options_.directory, kCopyBenchBucket));
    RETURN_IF_ERROR(Measure("backup", [&] { return CopyAll(from, &saved->side); }));
    saved->packs.FreeMemory();
    for (const bool reads_first : {true, false}) {
      const std::string bucket = reads_first ? "restored" : "restored-partial";
      RETURN_IF_ERROR(target_.CreateBucket(bucket));
      RETURN_IF_ERROR(Measure(reads_first ? "restore" : "restore --partial",
                              [&] { return RestoreAll(&saved->repository, bucket, reads_first); }));
    }
    return OkStatus();
  }

  Status RestoreAll(backup::Repository* repository, const std::string& bucket,
                    bool reads_first) const {
    ClusterSide to(SystemEnvironment(), target_.client.get(), bucket);
    ClientBucketStore store(target_.client.get());
    ChunkOpener opener(&store);
    backup::BucketRestore restore(
        repository, {.bucket = {.name = kCopyBenchBucket}, .reads_first = reads_first},
        [](std::uint64_t) { return OkStatus(); });
    RETURN_IF_ERROR(restore.Prepare(&to, bucket, {.ttl_seconds = 0}).status());
    RETURN_IF_ERROR(restore.Run(&to, &opener));
    return CheckMoved(restore.result().value_bytes);
  }

  Status MeasureIdlePasses(std::uint64_t hours) {
    const std::string bucket = fmt::format("idle{}", hours);
    RETURN_IF_ERROR(source_.CreateBucket(bucket));
    RETURN_IF_ERROR(target_.CreateBucket(bucket));
    ClusterSide from(SystemEnvironment(), source_.client.get(), bucket);
    ClusterSide to(SystemEnvironment(), target_.client.get(), bucket);
    std::vector<Epoch> epochs;
    for (std::uint64_t hour = now_ / kHourSeconds - hours; hour < now_ / kHourSeconds; ++hour) {
      for (std::uint64_t i = 0; i < kSecondsOfIdleHour; ++i) {
        epochs.emplace_back(hour * kHourSeconds + i);
      }
    }
    RETURN_IF_ERROR(FillSeconds(&from, epochs, /*chunks=*/4, /*chunk_bytes=*/100));
    RETURN_IF_ERROR(MeasureIdlePass("replication", hours, &from, &to));
    ASSIGN_OR_RETURN(const auto saved, BenchBackup::Open(options_.directory, bucket));
    return MeasureIdlePass("backup", hours, &from, &saved->side);
  }

  Status MeasureIdlePass(const std::string& name, std::uint64_t hours, CopySide* from,
                         CopySide* to) {
    constexpr std::uint64_t kPasses = 100;  // the nodes' CPU time has steps of 10 ms
    Copier copier(from, to, &SystemClock(), {});
    HourSchedule schedule;
    // The first pass changes the target's tokens, so the second one compares again.
    for (int pass = 0; pass < 2; ++pass) RETURN_IF_ERROR(copier.RunPass(&schedule));
    const std::uint64_t compared = copier.totals().compared_hours;
    const auto passes = [&] {
      for (std::uint64_t i = 0; i < kPasses; ++i) RETURN_IF_ERROR(copier.RunPass(&schedule));
      return OkStatus();
    };
    ASSIGN_OR_RETURN(const Usage usage, UsageOfWork(passes));
    idle_passes_.push_back(
        {{"name", "idle pass", name},
         {"hours", "hours", hours},
         {"compared_hours", "compared", copier.totals().compared_hours - compared},
         {"link_bytes", "link bytes", usage.link_bytes / kPasses},
         {"cpu_ms", "CPU ms", usage.cost.cpu_seconds() * 1000 / kPasses, 1}});
    return OkStatus();
  }

  const CopyBenchOptions options_;
  const BenchCluster source_;
  const BenchCluster target_;
  const std::uint64_t now_ = WallSeconds(SystemClock().WallNow());
  std::vector<Epoch> epochs_;
  std::uint64_t value_bytes_ = 0;
  std::vector<CopyBenchMove> moves_;  // the first is a bare program that writes and syncs a file
  std::vector<BenchFigures> idle_passes_;  // passes that find nothing to do
};

}  // namespace

Outcome RunBench(Session* session, const CopyBenchOptions& options) {
  ASSIGN_OR_RETURN(BenchCluster source, BenchCluster::Start(options.directory));
  ASSIGN_OR_RETURN(BenchCluster target, BenchCluster::Start(options.directory));
  return CopyBench(options, std::move(source), std::move(target)).Run(session);
}

}  // namespace carillon
