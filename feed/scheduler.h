#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <utility>

#include "base/status.h"
#include "feed/lane_queue.h"
#include "feed/scheduler_environment.h"

namespace carillon {

// A lane is a thread pool of the Scheduler for one kind of background work. Lanes share no thread
// and no lock, so a full or slow lane delays no other. A running task may wait for the cluster and
// for other lanes, but not for a task of its own lane.
enum class TaskLane {
  kUpkeep,     // the node's permanent tasks; wide enough to run all of them at once
  kCalls,      // requests to the catalog
  kTails,      // gRPC calls that follow a bucket
  kFollowers,  // turns of views, hooks, consumer groups, and alerts
  kHookCalls,  // calls of the programs of hooks that run on all nodes
  kJobs,       // steps of deletions and bucket removals
  kJobSlices,  // the parallel parts of those steps
  kCounts,     // one thread that counts past hours
  kColumns,    // the upkeep of column files
  kBlocks,     // its slow steps and their parallel parts
};

// Runs the background tasks of a node's services, such as followers and jobs, on several thread
// pools (TaskLane). A pool has threads only while it has work or a timer. Tasks are added through a
// TaskGroup.
class Scheduler {
 public:
  Scheduler() : Scheduler(SystemSchedulerEnvironment()) {}
  // `environment` supplies the clock and the threads, and outlives the scheduler.
  explicit Scheduler(SchedulerEnvironment* environment);
  ~Scheduler();  // Requires: its groups are destroyed.

  // Tasks take their random numbers from here, so that a seed reproduces a simulated run.
  Environment* environment() const { return environment_; }

 private:
  friend class TaskGroup;
  class Workers;
  SchedulerEnvironment* const environment_;
  std::map<TaskLane, std::unique_ptr<Workers>> lanes_;
};

// A task's function (TaskGroup::Task::step) returns this instead of a pause when the task has
// finished, and is not to be called again.
inline constexpr Duration kTaskDone = Duration::min();

// The background tasks of one object, which stop together. Declare the group after the data members
// that the tasks use, so that it is destroyed first.
//
// Threads: any, at once. No task runs on the caller's stack. Add, Run, and Wake may start a thread,
// which inherits the caller's priority. So a bulk thread must call them only for a lane of bulk
// work: kJobs and those after it.
class TaskGroup {
 public:
  struct Task {
    std::string name;  // for the log
    TaskLane lane = TaskLane::kUpkeep;
    Duration first_pause{0};
    // The task's function, which is called repeatedly. It returns the pause before its next call,
    // kUntilWoken, or kTaskDone. After an error the task backs off, and the third error in a row is
    // logged.
    std::function<StatusOr<Duration>()> step;
  };
  using TaskId = std::pair<TaskLane, LaneQueue::Id>;  // the default value names no task

  // `scheduler` outlives it.
  explicit TaskGroup(Scheduler* scheduler);
  ~TaskGroup() { Stop(); }

  // Schedules `task`, and returns its id for Wake. Does nothing once Stop was called.
  TaskId Add(Task task);
  // A step of the task begins after this call, unless the task ends first.
  void Wake(const TaskId& task);
  // Runs `work` exactly once on the thread pool `lane`, even if Stop is still waiting for other
  // work. False: the group has stopped, and `work` is not run.
  bool Run(TaskLane lane, std::function<void()> work);

  // Sleeps for `time`, for use inside a task. Returns false as soon as Stop has been called.
  bool Pause(Duration time);
  // Set by Stop. A task that runs for long should check it, and return early.
  const std::atomic<bool>& stopping() const { return stopping_; }
  // Removes the group's tasks, and waits for those that are running and for all work given to Run.
  // Requires: the caller is not one of this group's tasks.
  void Stop();

 private:
  friend class Scheduler::Workers;
  bool Admit(const TaskId& task, bool must_run);
  void Release(const TaskId& task);

  Scheduler* const scheduler_;
  std::mutex mutex_;  // guards what follows; taken after a lane's lock
  const std::unique_ptr<SchedulerEnvironment::Condition> changed_;
  std::set<TaskId> tasks_;
  std::atomic<bool> stopping_{false};
};

// Calls `task` for 0 to `count` - 1, in parallel on the thread pool `lane`, and returns when all
// calls have ended. The calling thread makes calls too, so they advance even while the pool is
// full. `scheduler` may be null if `count` is at most 1.
//
// A bulk thread holds a turn during a call, so `task` should yield and pause (ComputeTurns).
void RunInParallel(Scheduler* scheduler, TaskLane lane, std::size_t count,
                   const std::function<void(std::size_t)>& task);

}  // namespace carillon
