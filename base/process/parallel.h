#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <mutex>
#include <vector>

#include "base/process/environment.h"
#include "base/status.h"

namespace carillon {

// Calls `work` with each index below `count`, and with the number of the calling thread, which is
// below `threads`. After an error it starts no further call, and returns that error.
inline Status ForEachInParallel(
    Environment* environment, std::size_t threads, std::size_t count,
    const std::function<Status(std::size_t index, std::size_t thread)>& work) {
  std::atomic<std::size_t> next{0};
  std::mutex mutex;
  Status failure;
  std::vector<std::unique_ptr<Environment::Thread>> running;
  for (std::size_t thread = 0; thread < std::min(threads, count); ++thread) {
    running.push_back(environment->Start([&, thread] {
      for (std::size_t index = next++; index < count; index = next++) {
        const Status status = work(index, thread);
        if (status.ok()) continue;
        next = count;
        const std::lock_guard lock(mutex);
        failure.Update(status);
      }
    }));
  }
  running.clear();
  return failure;
}

}  // namespace carillon
