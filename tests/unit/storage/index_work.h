#pragma once

#include <rocksdb/env.h>

#include <cstdint>
#include <fstream>
#include <future>
#include <memory>
#include <string>
#include <string_view>

#include "base/check.h"

// Observes the work of all RocksDB indexes of the process, without a clock.
namespace carillon {

// Returns when no flush or compaction runs or waits. Each pool has one thread, and a job queues its
// successor before it ends. So a pool is idle if a job of ours finds the queue empty.
inline void AwaitCompactions() {
  using Probe = std::packaged_task<bool()>;
  rocksdb::Env* const env = rocksdb::Env::Default();
  const auto run = [](void* probe) { (*std::unique_ptr<Probe>(static_cast<Probe*>(probe)))(); };
  for (const auto pool : {rocksdb::Env::HIGH, rocksdb::Env::LOW}) {
    CHECK(env->GetBackgroundThreads(pool) == 1);
    for (bool is_idle = false; !is_idle;) {
      auto probe = std::make_unique<Probe>([=] { return env->GetThreadPoolQueueLen(pool) == 0; });
      std::future<bool> result = probe->get_future();
      env->Schedule(run, probe.release(), pool);
      is_idle = result.get();
    }
  }
}

// A counter of /proc/self/io: "rchar:" for the bytes read, and "wchar:" for those written.
inline std::uint64_t IoBytesOfProcess(std::string_view counter) {
  std::ifstream file("/proc/self/io");
  std::string name;
  for (std::uint64_t bytes = 0; file >> name >> bytes;) {
    if (name == counter) return bytes;
  }
  return 0;
}

}  // namespace carillon
