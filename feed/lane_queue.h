#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "base/time/clock.h"

namespace carillon {

// A task returns this instead of a pause if its next step is to run only after a call of Wake.
inline constexpr Duration kUntilWoken = Duration::max();

// The run queue of one of the Scheduler's thread pools (lanes). A task is a function that is called
// repeatedly, and each call is a step. A task runs one step at a time, and the task that has been
// due longest goes first. Pure. One caller at a time.
class LaneQueue {
 public:
  using Id = std::uint64_t;
  static constexpr Duration kWidenAfter = std::chrono::milliseconds(200);
  static constexpr Duration kFirstBackoff = std::chrono::milliseconds(100);
  static constexpr Duration kMaxBackoff = std::chrono::seconds(5);

  // The limits of the width, which is the number of tasks that may run at once. The width doubles
  // whenever a due task has waited for kWidenAfter, and shrinks when no task waits.
  struct Width {
    std::size_t min = 1;
    std::size_t max = 1;
  };
  explicit LaneQueue(const Width& limits) : limits_(limits), width_(limits.min) {}

  // Adds a task whose first step is due after `pause`, and returns its id. Ids are never reused.
  Id Add(Duration pause, Instant now);
  // Makes the task due now or, if it is running, as soon as that call ends. Ignores a removed task.
  void Wake(Id id, Instant now);
  // Removes the task. If a step of it is running, the queue counts that step as ended.
  void Remove(Id id, Instant now);

  // The earliest time at which Begin will return a task to run. Instant::max(): Begin returns none
  // until another call changes the queue.
  Instant NextBegin() const;
  // The task whose step the caller must run now.
  std::optional<Id> Begin(Instant now);
  // Records that the call of the task that Begin returned has ended. `pause`: the time until the
  // next call; nullopt: the call failed, and the task backs off. Returns the task's number of
  // consecutive failures.
  std::uint64_t End(Id id, std::optional<Duration> pause, Instant now);
  bool IsRunning(Id id) const { return running_.contains(id); }

 private:
  struct Task {
    Instant due_at = Instant::max();  // during a step: the time of a Wake
    std::uint64_t failures = 0;
  };
  void RunWithin(Id id, Duration pause, Instant now);
  void EndStep(Id id, Instant now);

  const Width limits_;
  std::size_t width_;
  Instant widened_at_;
  Id last_id_ = 0;
  std::map<Id, Task> tasks_;
  std::set<Id> running_;
  std::set<std::pair<Instant, Id>> waiting_;  // by `due_at`; none that runs or awaits a Wake
};

}  // namespace carillon
