#include "tools/bench/old_store.h"

#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <future>
#include <thread>

#include "base/checksum.h"
#include "base/chunk/chunk_codec.h"
#include "storage/index_key.h"
#include "tools/bench/benches.h"
#include "tools/bench/measurement.h"
#include "tools/bench/stopped_store.h"

namespace carillon {
namespace {

constexpr std::uint64_t kHistorySegmentSeconds = 30;
constexpr std::uint64_t kNodeStartSeconds = 6;
constexpr std::uint64_t kSecondsOfDay = 86'400;
constexpr std::uint64_t kLargeChunkBytes = 140'000;  // as in the main job at 28 MB/s

// Seconds whose chunks all have one value.
struct PastSeconds {
  std::uint64_t first = 0;
  std::uint64_t limit = 0;
  std::uint64_t segment_seconds = 0;
  std::uint64_t ttl_seconds = 0;
  SharedBytes value;
  std::string bucket = kSteadyBucket;
  std::uint64_t stride = 1;  // from one written second to the next
};

std::uint64_t CurrentSecond() {
  return WallSeconds(SystemClock().WallNow());
}

PastSeconds HistoryOf(std::uint64_t first, std::uint64_t limit) {
  return {.first = first,
          .limit = limit,
          .segment_seconds = kHistorySegmentSeconds,
          .ttl_seconds = limit - first + (30 * kSecondsOfDay),
          .value = SharedBytes(EncodeChunkValue("{\"page\":\"home\",\"ms\":1}\n"))};
}

PastSeconds ExpiringOf(const SteadyOptions& options, std::uint64_t first, std::uint64_t limit) {
  const std::uint64_t chunks = options.expire_every_seconds * kSteadyChunksPerSecond;
  return {.first = first,
          .limit = limit,
          .segment_seconds = options.expire_every_seconds,
          .ttl_seconds = 1,
          .value = SharedBytes(RandomBytes(options.segment_bytes / chunks, 1))};
}

std::vector<WriteRequest> WritesOfSecond(Epoch epoch, const PastSeconds& past, std::uint32_t crc) {
  Commit commit = SteadySecond(epoch, {.events = 1,
                                       .raw_bytes = past.value.size(),
                                       .value_bytes = static_cast<std::uint32_t>(past.value.size()),
                                       .value_crc = crc});
  commit.bucket = past.bucket;
  std::vector<WriteRequest> writes;
  for (const ChunkInfo& chunk : commit.chunks) {
    writes.push_back(
        ChunkWriteOf(commit.bucket, chunk.key, past.value, crc, past.ttl_seconds, SyncMode::kOs));
  }
  CommitWrite& write = writes.emplace_back().commit.emplace();
  write.place.ring_position = ManifestPosition(commit.bucket, epoch, commit.dc);
  write.commit = commit;
  write.ttl_seconds = past.ttl_seconds;
  write.sync = SyncMode::kOs;
  return writes;
}

// The stores of all nodes.
class StoppedStores {
 public:
  Status Open(const std::vector<std::string>& directories, const RocksdbOptions& index = {}) {
    for (const std::string& directory : directories) {
      StoreOptions options;
      options.segment_bytes = std::uint64_t{16} << 30;
      options.allocate_bytes = std::uint64_t{4} << 20;
      options.segment_window_seconds = 0;  // each Maintain closes the segment
      ASSIGN_OR_RETURN(stores_.emplace_back(), StoppedStore::Open(directory, options, index));
    }
    return OkStatus();
  }

  // Runs `work` on all at once, and returns how long that took.
  StatusOr<Duration> OnEach(const std::function<Status(Store*)>& work) {
    const Instant began = SystemClock().Now();
    std::vector<std::future<Status>> results;
    results.reserve(stores_.size());
    for (const StoppedStore& stopped : stores_) {
      results.push_back(std::async(std::launch::async, work, stopped.store.get()));
    }
    for (std::future<Status>& result : results) RETURN_IF_ERROR(result.get());
    return SystemClock().Now() - began;
  }

  StatusOr<Duration> Write(const PastSeconds& past) {
    const std::uint32_t crc = Crc32c(past.value.view());
    return OnEach([&](Store* store) -> Status {
      std::uint64_t written = 0;
      for (std::uint64_t second = past.first; second < past.limit; second += past.stride) {
        for (const auto& outcome : store->Write(0, WritesOfSecond(Epoch(second), past, crc))) {
          RETURN_IF_ERROR(outcome.status);
        }
        if (++written % past.segment_seconds == 0) store->Maintain(0);
      }
      store->Maintain(0);
      return OkStatus();
    });
  }

  Status Close() {
    return OnEach([](Store* store) { return store->Close(); }).status();
  }

 private:
  std::vector<StoppedStore> stores_;
};

Status EvictSegments(const std::vector<std::string>& directories) {
  for (const std::string& directory : directories) {
    const std::string segments = directory + "/segments/";
    ASSIGN_OR_RETURN(const auto names, MachineFileSystem()->List(segments));
    for (const std::string& name : names) {
      ASSIGN_OR_RETURN(const auto file, MachineFileSystem()->OpenReadable(segments + name));
      file->DropCache();
    }
  }
  return OkStatus();
}

Status RemoveExpired(Store* store) {
  while (store->Expire(0)) {
  }
  return store->stats().segments_expired > 0
             ? OkStatus()
             : Internal("cannot measure segment removal: no segment has expired");
}

// As a node has done in all those hours.
Status TallyAllHours(Store* store) {
  for (std::uint32_t p = 0; p < 1U << store->partition_bits(); ++p) store->TallyHours(0);
  return OkStatus();
}

// Hours that are written in a minute leave the indexes work that a node does as it goes.
void AwaitCompactions() {
  constexpr double kIdleCpuSeconds = 0.01;
  for (double before = -1; OwnCpuSeconds() - before > kIdleCpuSeconds;) {
    before = OwnCpuSeconds();
    std::this_thread::sleep_for(std::chrono::milliseconds(500));
  }
}

// Closing a store flushes its index, and abandons the compactions that the flush causes. They run
// here, so that the next start does not inherit them.
Status FinishCompactions(const std::vector<std::string>& directories) {
  StoppedStores stores;
  RETURN_IF_ERROR(stores.Open(directories));
  AwaitCompactions();
  return stores.Close();
}

Status WriteAndSettle(const PastSeconds& past, const std::vector<std::string>& directories) {
  {
    StoppedStores stores;
    RETURN_IF_ERROR(stores.Open(directories));
    RETURN_IF_ERROR(stores.Write(past).status());
    RETURN_IF_ERROR(stores.OnEach(TallyAllHours).status());
    RETURN_IF_ERROR(stores.Close());
  }
  return FinishCompactions(directories);
}

// With large buffers, the index rewrites each key far less often than that of a node does.
Status WriteInBulk(const PastSeconds& past, const std::string& directory) {
  if (past.first == past.limit) return OkStatus();
  RocksdbOptions index;
  index.cache_bytes = std::uint64_t{256} << 20;
  index.write_buffer_bytes = std::uint64_t{512} << 20;
  {
    StoppedStores stores;
    RETURN_IF_ERROR(stores.Open({directory}, index));
    RETURN_IF_ERROR(stores.Write(past).status());
    RETURN_IF_ERROR(stores.Close());
  }
  return FinishCompactions({directory});
}

Status CloneFiles(const std::filesystem::path& from, const std::filesystem::path& to,
                  bool copies_segments) {
  std::error_code error;
  std::filesystem::remove_all(to, error);  // a file that stays makes its copy fail
  RETURN_IF_ERROR(MachineFileSystem()->MakeDirectory(to));
  ASSIGN_OR_RETURN(const auto names, MachineFileSystem()->List(from));
  for (const std::string& name : names) {
    if ((from.filename() == "segments" && !copies_segments) || name.ends_with(".sst")) {
      std::filesystem::create_hard_link(from / name, to / name, error);
    } else {
      std::filesystem::copy_file(from / name, to / name, error);
    }
    if (error) return Unavailable("cannot copy {}: {}", (from / name).string(), error.message());
  }
  return OkStatus();
}

}  // namespace

StatusOr<EpochRange> WriteHistory(std::uint64_t seconds,
                                  const std::vector<std::string>& directories) {
  const std::uint64_t now = CurrentSecond();
  RETURN_IF_ERROR(WriteAndSettle(HistoryOf(now - seconds, now), directories));
  return EpochRange{.first = Epoch(now - seconds), .limit = Epoch(now)};
}

Status WritePast(std::uint64_t chunks, const std::string& directory) {
  const std::uint64_t seconds = (chunks + kSteadyChunksPerSecond - 1) / kSteadyChunksPerSecond;
  const std::uint64_t stride = std::max<std::uint64_t>(8 * kSecondsOfDay / seconds, 1);
  const std::uint64_t limit = CurrentSecond() - 7200;  // all of its hours are over
  PastSeconds past = HistoryOf(limit - (seconds * stride), limit);
  past.bucket = kPastBucket;
  past.stride = stride;
  past.ttl_seconds = 3650 * kSecondsOfDay;  // it may be kept

  PastSeconds large = past;
  large.limit = past.first;
  large.first -= chunks * kLargePastBytesPerChunk / (kLargeChunkBytes * kSteadyChunksPerSecond);
  large.stride = 1;
  large.value = SharedBytes(RandomBytes(kLargeChunkBytes, 1));
  RETURN_IF_ERROR(WriteInBulk(large, directory));

  // The newest tenth passes through the buffers of a node. It leaves the upper levels of the index
  // as they are on a running node: filled, and with the newest keys of all partitions.
  PastSeconds older = past;
  older.limit = past.first + (seconds * 9 / 10 * stride);
  RETURN_IF_ERROR(WriteInBulk(older, directory));
  past.first = older.limit;
  RETURN_IF_ERROR(WriteAndSettle(past, {directory}));
  return EvictSegments({directory});
}

Status ClonePast(const std::string& from, const std::vector<std::string>& directories,
                 bool copies_segments) {
  for (const std::string& directory : directories) {
    for (const char* part : {"/segments", "/index", "/counts"}) {
      if (!MachineFileSystem()->Exists(from + part)) continue;
      RETURN_IF_ERROR(CloneFiles(from + part, directory + part, copies_segments));
    }
  }
  return OkStatus();
}

Status WriteExpiringPast(const SteadyOptions& options, std::uint64_t seconds,
                         const std::vector<std::string>& directories) {
  constexpr std::uint64_t kAge = 4000 * kSecondsOfDay;  // older than any kept history
  const std::uint64_t first = CurrentSecond() - kAge;
  PastSeconds expiring = ExpiringOf(options, first, first + seconds);
  expiring.bucket = kPastBucket;
  expiring.ttl_seconds = kAge - StoreOptions().expiry_grace_seconds;
  RETURN_IF_ERROR(WriteAndSettle(expiring, directories));
  return EvictSegments(directories);
}

StatusOr<OldStore> MakeOldStore(const SteadyOptions& options, const EpochRange& written,
                                const std::vector<std::string>& directories) {
  StoppedStores stores;
  RETURN_IF_ERROR(stores.Open(directories));
  const std::uint64_t began = CurrentSecond();
  PastSeconds history = HistoryOf(written.first.value(), written.limit.value());

  // One segment that has expired already shows how long the others take to write, and to remove.
  const std::uint64_t every = options.expire_every_seconds;
  const std::uint64_t segments = (options.seconds + every - 1) / every;
  // The bucket's ttl follows from it, and must not hide the history before that is counted.
  const std::uint64_t margin = options.seconds + 3600;
  const std::uint64_t oldest =
      std::min(history.first, began - (std::uint64_t{3} * 3600)) - (segments * every) - margin;
  PastSeconds expiring = ExpiringOf(options, oldest - every, oldest);
  ASSIGN_OR_RETURN(const Duration one_segment, stores.Write(expiring));
  RETURN_IF_ERROR(EvictSegments(directories));
  OldStore old;
  const std::uint64_t read_before = ProcNumber(::getpid(), "io", "read_bytes:");
  ASSIGN_OR_RETURN(old.removal, stores.OnEach(RemoveExpired));
  old.removal_read_bytes =
      (ProcNumber(::getpid(), "io", "read_bytes:") - read_before) / options.nodes;

  AwaitCompactions();

  const auto to_write = std::chrono::ceil<std::chrono::seconds>(one_segment * segments * 5 / 4);
  const std::uint64_t begins = CurrentSecond() + to_write.count() + kNodeStartSeconds;
  // The first is due half a period after `begins`.
  old.ttl_seconds = begins - (every / 2) - StoreOptions().expiry_grace_seconds - oldest;
  expiring.first = oldest;
  expiring.limit = oldest + (segments * every);
  expiring.ttl_seconds = old.ttl_seconds;
  RETURN_IF_ERROR(stores.Write(expiring).status());

  old.load_begins = Epoch(std::max(begins, CurrentSecond() + kNodeStartSeconds));
  old.events = (old.load_begins.value() - history.first) * kSteadyChunksPerSecond;
  history.first = history.limit;
  history.limit = old.load_begins.value();
  RETURN_IF_ERROR(stores.Write(history).status());
  RETURN_IF_ERROR(stores.Close());
  RETURN_IF_ERROR(EvictSegments(directories));
  return old;
}

}  // namespace carillon
