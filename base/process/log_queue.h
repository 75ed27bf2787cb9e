#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <mutex>
#include <string>
#include <string_view>
#include <thread>

#include "base/time/clock.h"

namespace carillon {

// Writes lines to a descriptor on a thread of its own, so that no caller waits for a full pipe or a
// hanging disk. Lines that do not fit into the queue are dropped, and counted. Threads: any.
class LogQueue {
 public:
  static constexpr std::size_t kMaxBytes = std::size_t{1} << 20;

  // `notice_of` returns the line that takes the place of so many dropped lines. It runs on the
  // queue's thread. The descriptor stays open.
  LogQueue(int descriptor, std::function<std::string(std::uint64_t)> notice_of);
  ~LogQueue();  // waits until the queued lines are written
  LogQueue(const LogQueue&) = delete;
  LogQueue& operator=(const LogQueue&) = delete;

  // `line` ends with a newline. An empty queue takes a line of any length.
  void Add(std::string_view line);

  // Waits for the lines that were added before, but at most for `patience`. False: some still wait.
  // It takes no lock, so a signal handler may call it.
  bool Flush(Duration patience) const;

  // The lines that were dropped, or that the descriptor has refused.
  std::uint64_t dropped() const { return dropped_; }

 private:
  void Loop();
  void Write(std::string_view lines);

  const int descriptor_;
  const std::function<std::string(std::uint64_t)> notice_of_;
  std::atomic<std::uint64_t> added_bytes_{0};
  std::atomic<std::uint64_t> finished_bytes_{0};
  std::atomic<std::uint64_t> dropped_{0};
  std::mutex mutex_;  // guards what follows
  std::condition_variable wake_;
  std::string waiting_;
  std::uint64_t dropped_after_waiting_ = 0;
  bool is_stopping_ = false;
  std::thread thread_;
};

}  // namespace carillon
