#include "collector/drain.h"

#include <signal.h>

#include <cstdio>
#include <filesystem>
#include <mutex>

#include "base/process/log.h"
#include "base/text/units.h"
#include "client/admin/cluster_admin.h"
#include "client/client.h"
#include "collector/copies/copy_slot.h"
#include "collector/pipeline/pipeline.h"
#include "collector/ring_store.h"
#include "collector/tenant/event_shaper.h"

namespace carillon {
namespace {

constexpr Duration kLook = std::chrono::seconds(1);

sigset_t BlockSignals() {
  ::signal(SIGPIPE, SIG_IGN);
  sigset_t signals;
  sigemptyset(&signals);
  for (const int one : {SIGTERM, SIGINT}) sigaddset(&signals, one);
  ::pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  return signals;
}

// The buckets' limits, as the cluster has reported them last. Threads: any.
class ChunkLimits {
 public:
  explicit ChunkLimits(std::unique_ptr<ClusterAdmin> admin) : admin_(std::move(admin)) {}

  void Fetch() {
    StatusOr<BucketsAndTime> fetched = admin_->GetBucketsAndTime();
    const std::scoped_lock lock(mutex_);
    if (fetched.ok()) buckets_ = std::move(fetched->buckets);
  }
  std::size_t Of(std::string_view bucket) const {
    const std::scoped_lock lock(mutex_);
    return MaxChunkBytesOf(&buckets_, bucket);
  }

 private:
  const std::unique_ptr<ClusterAdmin> admin_;
  mutable std::mutex mutex_;
  KnownBuckets buckets_;
};

// Until all is committed, or a signal.
Status DrainUntilStopped(Pipeline* pipeline, ChunkLimits* limits, const sigset_t& signals) {
  const timespec now{};
  while (true) {
    limits->Fetch();
    const Status drained = pipeline->Drain(kLook);
    if (drained.code() != StatusCode::kDeadlineExceeded) return drained;
    if (::sigtimedwait(&signals, nullptr, &now) > 0) {
      return Cancelled("stopped: {}", Message(drained));
    }
  }
}

}  // namespace

Status DrainCopy(const CollectorConfig& config) {
  if (config.spool.empty())
    return InvalidArgument("no copy of a spool to drain: give --spool SPOOL/copies/NAME/N");
  StartLogging({.level = *ParseLogLevel(config.log_level), .json = config.log_json});
  const sigset_t signals = BlockSignals();
  const std::string spool = std::filesystem::absolute(config.spool).lexically_normal();
  FileSystem* files = MachineFileSystem();
  if (const Status begun = BeginDraining(files, spool); !begun.ok()) {
    return InvalidArgument("{}", Message(begun));
  }
  ASSIGN_OR_RETURN(ClientOptions ring, RingOptions(config));
  ASSIGN_OR_RETURN(auto client, Client::Connect(ring));
  RingStore store(std::move(client), ring);
  ring.timeout = ring.attempt_timeout = 2 * kLook;
  ASSIGN_OR_RETURN(auto admin, ClusterAdmin::Connect(ring));
  ChunkLimits limits(std::move(admin));
  limits.Fetch();
  PipelineOptions options;
  options.max_chunk_bytes_of = [&limits](std::string_view bucket) { return limits.Of(bucket); };
  options.store = &store;
  options.directory = spool;
  options.dc = config.dc;
  options.cell = config.cell;
  options.max_spool_bytes = config.spool_mib * kMiB;
  options.max_backlog_age = std::chrono::hours(config.max_backlog_hours);
  // The lost collector holds its seconds open only until the cluster gives it up.
  options.seals = true;
  options.name_prefix = "drain";
  options.lateness = std::chrono::milliseconds(config.lateness_ms);
  ASSIGN_OR_RETURN(auto pipeline, Pipeline::Open(options));
  RETURN_IF_ERROR(DrainUntilStopped(pipeline.get(), &limits, signals));
  const PipelineStats stats = pipeline->stats();
  pipeline.reset();
  std::printf("%lu events of %lu chunks are in the cluster\n", stats.events_committed,
              stats.chunks_committed);
  if (stats.dead_letter_bytes > 0) {
    std::printf("%s/dead is kept: it has the chunks that the cluster refused\n", spool.c_str());
    return OkStatus();
  }
  return RemoveDrainedCopy(files, spool);
}

}  // namespace carillon
