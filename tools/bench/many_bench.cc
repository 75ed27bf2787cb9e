#include <unistd.h>

#include <chrono>
#include <thread>

#include "base/checksum.h"
#include "base/random.h"
#include "base/text/units.h"
#include "client/client.h"
#include "ring/placement/hash_ring.h"
#include "tools/bench/benches.h"
#include "tools/bench/figures.h"
#include "tools/bench/local_cluster.h"
#include "tools/bench/stopped_store.h"

namespace carillon {
namespace {

constexpr std::size_t kValueBytes = 200;
constexpr std::size_t kBatch = 1024;
constexpr std::uint64_t kChunksPerEpoch = 1000;
constexpr std::uint64_t kRandomGets = 2000;
constexpr std::uint64_t kTtlSeconds = 8 * 86400;

ChunkKey KeyOf(std::uint64_t i, std::uint64_t first_epoch) {
  return {.epoch = Epoch(first_epoch + i / kChunksPerEpoch),
          .dc = "1",
          .cell = "cell0",
          .type = "MANY",
          .subtype = "",
          .number = i};
}

// Fills a data directory as a node would, by its store.
Status Fill(const std::string& path, std::uint64_t chunks, std::uint64_t first_epoch) {
  ASSIGN_OR_RETURN(const StoppedStore store, StoppedStore::Open(path));
  const SharedBytes value(Bytes(RandomBytes(kValueBytes, 5)));
  const std::uint32_t crc = Crc32c(value.view());
  for (std::uint64_t i = 0; i < chunks;) {
    std::vector<WriteRequest> batch;
    for (; batch.size() < kBatch && i < chunks; ++i) {
      batch.push_back(
          ChunkWriteOf("events", KeyOf(i, first_epoch), value, crc, kTtlSeconds, SyncMode::kOs));
    }
    for (const WriteOutcome& outcome : store->Write(0, batch)) RETURN_IF_ERROR(outcome.status);
    if (i % (kBatch * 512) == 0) store->Maintain(0);
  }
  return store->Close();
}

// Waits until the index compacts no more: its reads are not those of a GET.
void AwaitQuiet() {
  std::uint64_t before = 0;
  for (int i = 0, quiet = 0; i < 300 && quiet < 3; ++i) {
    std::this_thread::sleep_for(std::chrono::seconds(1));
    const std::uint64_t now = ProcNumber(::getpid(), "io", "syscr:");
    quiet = now - before < 20 ? quiet + 1 : 0;
    before = now;
  }
}

// Reads of files that a random read of a chunk costs, in a process that does nothing else. The
// first half only fills the cache with filters and index blocks.
StatusOr<double> CountReads(const std::string& path, std::uint64_t chunks,
                            std::uint64_t first_epoch) {
  ASSIGN_OR_RETURN(const StoppedStore store, StoppedStore::Open(path));
  AwaitQuiet();
  Random random(12);
  std::uint64_t before = 0;
  for (std::uint64_t i = 0; i < 2 * kRandomGets; ++i) {
    if (i == kRandomGets) before = ProcNumber(::getpid(), "io", "syscr:");
    const ChunkKey key = KeyOf(random.Below(chunks), first_epoch);
    const PartitionId partition =
        PartitionOf(HashKey("events", ToString(key)), store->partition_bits());
    RETURN_IF_ERROR(
        store->ReadChunk({.partition = partition, .bucket = "events", .key = key}).status());
  }
  const std::uint64_t reads = ProcNumber(::getpid(), "io", "syscr:") - before;
  RETURN_IF_ERROR(store->Close());
  return static_cast<double>(reads) / kRandomGets;
}

StatusOr<double> TimeSplit(const std::string& path) {
  ASSIGN_OR_RETURN(const StoppedStore store, StoppedStore::Open(path));
  const Stopwatch watch;
  RETURN_IF_ERROR(store->SetPartitionBits(store->partition_bits() + 1));
  const double seconds = watch.seconds();
  RETURN_IF_ERROR(store->Close());
  return seconds;
}

}  // namespace

Status RunManyBench(Session* session, const PartsBenchOptions& options) {
  const std::uint64_t chunks = options.chunks;
  ASSIGN_OR_RETURN(const auto node, LocalCluster::Start(1, options.directory));
  node->Stop();
  const std::uint64_t first_epoch =
      WallSeconds(SystemClock().WallNow()) - chunks / kChunksPerEpoch - 60;
  const Stopwatch filling;
  RETURN_IF_ERROR(Fill(node->DataOf(0), chunks, first_epoch));
  const double fill_seconds = filling.seconds();

  ASSIGN_OR_RETURN(const Duration start, node->Restart());
  const double start_seconds = std::chrono::duration<double>(start).count();
  ASSIGN_OR_RETURN(const auto client, Client::Connect(node->connection()));
  Random random(11);
  const Stopwatch getting;
  for (std::uint64_t i = 0; i < kRandomGets; ++i) {
    RETURN_IF_ERROR(client->GetChunk("events", KeyOf(random.Below(chunks), first_epoch)).status());
  }
  const double get_milliseconds = getting.seconds() * 1e3 / kRandomGets;
  const std::uint64_t rss_bytes = ProcNumber(node->pids()[0], "status", "VmRSS:") * 1024;
  const std::uint64_t anonymous_bytes = ProcNumber(node->pids()[0], "status", "RssAnon:") * 1024;
  node->Stop();
  ASSIGN_OR_RETURN(const double reads_per_get, CountReads(node->DataOf(0), chunks, first_epoch));
  ASSIGN_OR_RETURN(const double split_seconds, TimeSplit(node->DataOf(0)));
  if (session->json()) {
    return session->out().Write(FiguresInJson({{"chunks", "", chunks},
                                               {"fill_seconds", "", fill_seconds},
                                               {"start_seconds", "", start_seconds},
                                               {"get_milliseconds", "", get_milliseconds},
                                               {"reads_per_get", "", reads_per_get},
                                               {"split_seconds", "", split_seconds},
                                               {"rss_bytes", "", rss_bytes},
                                               {"anonymous_bytes", "", anonymous_bytes}}));
  }
  return session->out().Write(
      fmt::format("{} chunks of 200 bytes, filled in {:.1f} s\nstart until it serves: {:.2f} s\n"
                  "memory: {} resident, {} of it anonymous\nrandom GET: {:.2f} ms, {:.2f} reads\n"
                  "split of the partitions: {:.1f} s\n",
                  FormatCount(chunks), fill_seconds, start_seconds, FormatBytes(rss_bytes),
                  FormatBytes(anonymous_bytes), get_milliseconds, reads_per_get, split_seconds));
}

}  // namespace carillon
