// index_bench DIRECTORY HOURS SECONDS: the cost of one node's index at 200 chunks a second.
//
// A new DIRECTORY is filled with HOURS of chunks; an existing one continues. Then SECONDS more are
// written, while as many expire. With 0 HOURS, the index starts empty and nothing expires. The
// program waits only for compactions, and divides their cost by SECONDS.
#include <cstdint>
#include <ctime>
#include <filesystem>
#include <iterator>
#include <memory>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "base/check.h"
#include "base/random.h"
#include "storage/index_codec.h"
#include "storage/index_key.h"
#include "storage/rocksdb_key_value.h"
#include "tests/unit/storage/index_work.h"

namespace carillon {
namespace {

constexpr std::uint64_t kFirstEpoch = 1'800'000'000;
constexpr std::uint16_t kPartitions = 64;
constexpr std::uint64_t kChunksPerSecond = 200;
// At 28 MB/s. A node flushes after 512 MiB of log, and for each expired segment.
constexpr std::uint64_t kSecondsPerFlush = 13;
constexpr std::uint64_t kSecondsPerSegment = 38;
// The upper levels hold this much. Until they do, compactions are cheaper than in a running node.
constexpr std::uint64_t kWarmSeconds = 2 * 3600;

double CpuSeconds(clockid_t clock) {
  timespec used{};
  CHECK(::clock_gettime(clock, &used) == 0);
  return static_cast<double>(used.tv_sec) + static_cast<double>(used.tv_nsec) / 1e9;
}

// Writes the entries of chunks and manifests, and deletes them after `ttl` seconds (0: never).
class IndexLoad {
 public:
  IndexLoad(KeyValueStore* store, std::uint64_t ttl) : store_(store), ttl_(ttl) {}

  // One partition after the other, which needs few compactions.
  void Fill(std::uint64_t first, std::uint64_t limit) {
    for (std::uint16_t partition = 0; partition < kPartitions; ++partition) {
      for (std::uint64_t second = first; second < limit; ++second) {
        Add(PartitionId(partition), second);
        if (batch_.changes.size() > 500) Write();
      }
      Flush(limit);
    }
  }

  // As a node does: it looks up each key before it changes it.
  void Run(std::uint64_t first, std::uint64_t limit) {
    for (std::uint64_t second = first; second < limit; ++second) {
      for (std::uint16_t partition = 0; partition < kPartitions; ++partition) {
        Add(PartitionId(partition), second);
      }
      for (const KeyValueBatch::Change& change : batch_.changes) {
        const bool is_stored = store_->Get(change.family, change.key).value().has_value();
        CHECK(is_stored == (change.kind == KeyValueBatch::Kind::kDelete));
      }
      Write();
      if ((limit - second) % kSecondsPerFlush == 1) Flush(second + 1);
    }
  }

  std::uint64_t NextSecond() const {
    return std::stoull(store_->Get(Family::kMeta, "next").value().value_or("0"));
  }

 private:
  template <typename Visit>
  static void ForEachKey(PartitionId partition, std::uint64_t second, Visit visit) {
    const auto key = [&](std::uint64_t n) {
      return ChunkIndexKey(partition, "steady",
                           {.epoch = Epoch(kFirstEpoch + second),
                            .dc = "1",
                            .cell = "cell0",
                            .type = fmt::format("T{}", 10 + n / 10),
                            .subtype = fmt::format("s{}", n % 10)});
    };
    const std::uint64_t first = (partition.value() + second * 37) % kPartitions;
    for (auto n = first; n < kChunksPerSecond; n += kPartitions) visit(Family::kChunks, key(n));
    if (first != 0) return;
    for (std::uint64_t n = 0; n < kChunksPerSecond; ++n) visit(Family::kManifests, key(n));
  }

  Bytes NewValue(Family family, std::uint64_t second) {
    const SegmentId segment(second / kSecondsPerSegment);
    const auto bytes = static_cast<std::uint32_t>(130'000 + random_.Below(20'000));
    const auto crc = static_cast<std::uint32_t>(random_.Next());
    const std::uint64_t expire_at = kFirstEpoch + second + ttl_;
    if (family == Family::kChunks) {
      const RecordLocation location{segment, random_.Below(1 << 27) * 8, bytes + 96};
      const std::uint64_t sequence = second * kChunksPerSecond + random_.Below(kChunksPerSecond);
      return EncodeChunkEntry({location, bytes, crc, expire_at, sequence});
    }
    return EncodeManifestEntry({.info = {.key = {},
                                         .events = 70 + random_.Below(10),
                                         .raw_bytes = 700'000 + random_.Below(100'000),
                                         .value_bytes = bytes,
                                         .value_crc = crc},
                                .segment = segment,
                                .expire_at = expire_at});
  }

  void Add(PartitionId partition, std::uint64_t second) {
    ForEachKey(partition, second, [&](Family family, Bytes key) {
      batch_.Put(family, std::move(key), NewValue(family, second));
    });
    if (ttl_ == 0 || second < ttl_) return;
    ForEachKey(partition, second - ttl_,
               [&](Family family, Bytes key) { batch_.Delete(family, std::move(key)); });
  }

  void Write() {
    CHECK(store_->Write(batch_).ok());
    batch_.changes.clear();
  }

  void Flush(std::uint64_t next_second) {
    batch_.Put(Family::kMeta, "next", std::to_string(next_second));
    Write();
    CHECK(store_->Flush().ok());
    AwaitCompactions();
  }

  KeyValueStore* const store_;
  const std::uint64_t ttl_;
  Random random_{1};
  KeyValueBatch batch_;
};

// Runs `work`, and prints what it and its compactions have used, divided by `divisor`.
template <typename Work>
void Measure(const char* name, double divisor, Work work) {
  const double process_before = CpuSeconds(CLOCK_PROCESS_CPUTIME_ID);
  const double thread_before = CpuSeconds(CLOCK_THREAD_CPUTIME_ID);
  const std::uint64_t written_before = IoBytesOfProcess("wchar:");
  work();
  AwaitCompactions();
  const double thread = CpuSeconds(CLOCK_THREAD_CPUTIME_ID) - thread_before;
  const double background = CpuSeconds(CLOCK_PROCESS_CPUTIME_ID) - process_before - thread;
  const auto written = static_cast<double>(IoBytesOfProcess("wchar:") - written_before);
  fmt::print("{}: {:.4f} CPU s in the caller, {:.4f} in the background, {:.3f} MB written\n", name,
             thread / divisor, background / divisor, written / 1e6 / divisor);
}

void RunIndexBench(const std::string& directory, std::uint64_t ttl, std::uint64_t seconds) {
  const auto factory = NewRocksdbFactory({});
  std::unique_ptr<KeyValueStore> store;
  Measure("start", 1, [&] { store = factory->Open(directory).value(); });
  IndexLoad load(store.get(), ttl);
  if (ttl > 0 && load.NextSecond() == 0) {
    Measure("fill", 1, [&] {
      load.Fill(0, ttl);
      load.Fill(ttl, ttl + kWarmSeconds);
    });
  }
  const std::uint64_t first = load.NextSecond();
  Measure("each second", static_cast<double>(seconds), [&] { load.Run(first, first + seconds); });
  fmt::print("{} files\n", std::distance(std::filesystem::directory_iterator(directory), {}));
}

}  // namespace
}  // namespace carillon

int main(int argc, char** argv) {
  if (argc != 4) {
    fmt::print(stderr, "usage: index_bench DIRECTORY HOURS SECONDS\n");
    return 2;
  }
  carillon::RunIndexBench(argv[1], std::stoull(argv[2]) * 3600, std::stoull(argv[3]));
  return 0;
}
