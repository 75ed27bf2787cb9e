#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <thread>

#include "base/ids.h"
#include "base/time/clock.h"
#include "tools/carillon/verbs/cell_writers.h"
#include "tools/load/stored_before.h"

// What `carillon load` needs for a pipe that may stay open for months, as from `tail -F`.
namespace carillon {

// Decides how long the load waits for the cluster. By default its client retries without a limit,
// since lines from a pipe cannot be read again. Once the pipe is closed or the load is stopped,
// this object ends all retries (SetRetryDeadline) after `timeout` without progress. It reports a
// long wait on standard error. Threads: any; it has a thread of its own, because the load's thread
// is blocked.
class PipeWatch {
 public:
  // The ClientOptions::timeout of the load's client.
  static constexpr Duration kEndless = std::chrono::years(100);

  struct Options {
    int pipe = -1;                    // outlives the watch
    std::optional<Duration> timeout;  // nullopt: the client limits its own retries
    // The watch's thread calls these. The last two are totals of the load.
    std::function<bool()> is_stopped;
    std::function<std::uint64_t()> acknowledged;
    std::function<std::uint64_t()> retries;
  };
  explicit PipeWatch(Options options);
  ~PipeWatch();
  PipeWatch(const PipeWatch&) = delete;
  PipeWatch& operator=(const PipeWatch&) = delete;

  // Whether more lines may come.
  bool IsOpen() const;
  // The load reads no more.
  void Close() { is_closed_ = true; }

 private:
  void Run();
  void Check(Instant now);

  const Options options_;
  std::atomic<bool> is_closed_{false};
  // Of the watch's thread.
  std::uint64_t acknowledged_ = 0;
  std::uint64_t retries_ = 0;
  std::optional<Instant> failing_since_;
  std::optional<Instant> deadline_;
  bool has_reported_ = false;

  std::mutex mutex_;
  std::condition_variable wake_;
  bool is_ending_ = false;
  std::thread thread_;
};

// Keeps the seal of a pipe with --source before the lines that a StoredBefore holds. The rest of
// the chunk that they resemble may never come, so they are stored after a few seals.
// One caller at a time.
class HeldSeconds {
 public:
  static constexpr int kMaxDelayedSeals = 2;

  // `befores` outlives it.
  explicit HeldSeconds(std::map<DcAndCell, StoredBefore>* befores) : befores_(befores) {}

  // Call it before each seal. Returns the oldest of `seconds` that has held lines.
  StatusOr<std::optional<Epoch>> Find(EpochRange seconds);

 private:
  std::optional<Epoch> Oldest(EpochRange seconds) const;

  std::map<DcAndCell, StoredBefore>* const befores_;
  std::optional<Epoch> oldest_;  // the last result
  int delayed_seals_ = 0;        // by that second
};

// The value of a relative --time, such as `now`, for the lines of a pipe. Lines that come in one
// burst get one time, as those of a file do. Pure. One caller at a time.
class PipeTime {
 public:
  static constexpr std::uint64_t kLongestBurstSeconds = 5;

  // `argument`: of --time; empty: there is none.
  explicit PipeTime(std::string argument) : argument_(std::move(argument)) {}

  void HandlePause() { read_at_.reset(); }
  // The time for the lines that are read at `now`. nullopt: they have their own.
  std::optional<Epoch> At(Epoch now);

 private:
  const std::string argument_;
  std::optional<Epoch> read_at_;  // the start of the burst
};

}  // namespace carillon
