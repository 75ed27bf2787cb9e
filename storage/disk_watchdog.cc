#include "storage/disk_watchdog.h"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include "base/process/log.h"
#include "base/process/thread_state.h"

namespace carillon {
namespace {

struct alignas(64) RunningCalls {
  std::mutex mutex;
  WatchedCall* first = nullptr;
};
// By thread id. There are so many that two busy threads rarely share a lock.
constinit std::array<RunningCalls, 251> running_calls;

RunningCalls& RunningCallsOf(int thread) {
  return running_calls[static_cast<std::size_t>(thread) % running_calls.size()];
}

// nullopt: `path` is not under `directory`.
std::optional<std::string_view> NameUnder(std::string_view directory, std::string_view path) {
  while (directory.ends_with('/')) directory.remove_suffix(1);
  if (!path.starts_with(directory)) return std::nullopt;
  path.remove_prefix(directory.size());
  if (!path.empty() && !path.starts_with('/')) return std::nullopt;
  while (path.starts_with('/')) path.remove_prefix(1);
  return path.empty() ? "the directory" : path;
}

void LogStallChange(const DiskStall& before, const DiskStall& now) {
  const bool hangs = now.waited >= DiskStall::kSuspectAfter;
  if (hangs == (before.waited >= DiskStall::kSuspectAfter)) return;
  if (hangs) return LogWarning("{}: the disk hangs in a {}", now.directory, now.call);
  LogInfo("{}: the disk responds again after {} s", now.directory,
          before.waited / std::chrono::seconds(1));
}

}  // namespace

WatchedCall::WatchedCall(const char* verb, std::string_view path)
    : verb_(verb), path_(path), thread_(OwnThreadId()) {
  RunningCalls& calls = RunningCallsOf(thread_);
  const std::lock_guard lock(calls.mutex);
  next_ = std::exchange(calls.first, this);
}

WatchedCall::~WatchedCall() {
  RunningCalls& calls = RunningCallsOf(thread_);
  const std::lock_guard lock(calls.mutex);
  WatchedCall** link = &calls.first;
  while (*link != this) link = &(*link)->next_;
  *link = next_;
}

DiskWatchdog::DiskWatchdog(const std::vector<std::string>& directories) {
  for (const std::string& path : directories) disks_.push_back({.stall = {.directory = path}});
}

void DiskWatchdog::Start(std::function<void(Duration)> report) {
  thread_.Start(WorkKind::kUpkeep, "disk-watchdog", [this, report = std::move(report)] {
    Duration waited{};
    while (thread_.Pause(kSampleEvery)) {
      const Duration before = std::exchange(waited, Sample());
      if (std::max(before, waited) > Duration::zero()) report(waited);
    }
  });
}

DiskStall DiskWatchdog::SampleCalls(const std::string& directory) {
  DiskStall stall{.directory = directory};
  for (RunningCalls& calls : running_calls) {
    const std::lock_guard lock(calls.mutex);
    for (WatchedCall* call = calls.first; call != nullptr; call = call->next_) {
      const std::optional<std::string_view> name = NameUnder(directory, call->path_);
      if (!name) continue;
      if (call->samples_ == 0 || !IsThreadRunnable(call->thread_)) ++call->samples_;
      const Duration waited = (call->samples_ - 1) * kSampleEvery;
      if (waited <= stall.waited) continue;
      stall.waited = waited;
      stall.call = fmt::format("{} of {}", call->verb_, *name);
    }
  }
  return stall;
}

Duration DiskWatchdog::Sample() {
  constexpr std::size_t kWaitsOfSlowDisk = 5;
  constexpr unsigned kNewestSamples = 0b111;
  Duration longest{};
  for (Watched& disk : disks_) {
    DiskStall stall = SampleCalls(disk.stall.directory);
    longest = std::max(longest, stall.waited);
    LogStallChange(disk.stall, stall);
    const std::lock_guard lock(mutex_);
    disk.waits <<= 1;
    disk.waits[0] = stall.waited > Duration::zero();
    stall.is_slow =
        disk.waits.count() >= kWaitsOfSlowDisk && (disk.waits.to_ulong() & kNewestSamples) != 0;
    disk.stall = std::move(stall);
  }
  return longest;
}

std::vector<DiskStall> DiskWatchdog::stalls() const {
  const std::lock_guard lock(mutex_);
  std::vector<DiskStall> stalls;
  for (const Watched& disk : disks_) {
    if (disk.waits[0] || disk.stall.is_slow) stalls.push_back(disk.stall);
  }
  return stalls;
}

}  // namespace carillon
