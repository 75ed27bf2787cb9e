#include "feed/scheduler.h"

#include <algorithm>
#include <list>
#include <optional>

#include "base/process/compute_turns.h"
#include "base/process/log.h"

namespace carillon {

// The threads of one lane. While the queue has a next step, at least one idle thread waits for it.
class Scheduler::Workers {
 public:
  Workers(SchedulerEnvironment* environment, TaskLane lane, const LaneQueue::Width& width,
          WorkKind kind, const char* name)
      : environment_(environment),
        lane_(lane),
        kind_(kind),
        name_(name),
        changed_(environment->NewCondition()),
        queue_(width) {}

  ~Workers() {
    std::unique_lock lock(mutex_);
    closing_ = true;
    changed_->NotifyAll();
    while (!threads_.empty()) changed_->Wait(&lock);
    last_ended_.reset();
  }

  // 0: the group has refused the task.
  LaneQueue::Id Add(TaskGroup* group, TaskGroup::Task task, bool must_run) {
    const std::lock_guard lock(mutex_);
    const LaneQueue::Id id = queue_.Add(task.first_pause, Now());
    if (!group->Admit({lane_, id}, must_run)) {
      queue_.Remove(id, Now());
      return 0;
    }
    entries_[id] = {.group = group, .task = std::move(task), .must_run = must_run};
    ProvideThread();
    return id;
  }

  void Wake(LaneQueue::Id id) {
    const std::lock_guard lock(mutex_);
    queue_.Wake(id, Now());
    ProvideThread();
  }

  // A running task is removed by its thread, after the step.
  void Cancel(LaneQueue::Id id) {
    std::unique_lock lock(mutex_);
    if (!entries_.contains(id) || entries_.at(id).must_run || queue_.IsRunning(id)) return;
    queue_.Remove(id, Now());
    Destroy(id, &lock);
  }

 private:
  struct Entry {
    TaskGroup* group = nullptr;
    TaskGroup::Task task;
    bool must_run = false;
  };
  using Lock = std::unique_lock<std::mutex>;
  using Thread = std::unique_ptr<Environment::Thread>;  // its destructor joins the thread

  Instant Now() const { return environment_->Now(); }

  void ProvideThread() {
    if (queue_.NextBegin() == Instant::max()) return;
    if (idle_ > 0) return changed_->NotifyOne();
    ++idle_;
    const auto self = threads_.emplace(threads_.end());
    *self = environment_->Start([this, self] {
      environment_->Classify(kind_, name_);
      Work(self);
    });
  }

  // Each thread that ends joins the one that ended before it.
  void Work(std::list<Thread>::iterator self) {
    Lock lock(mutex_);
    while (const std::optional<LaneQueue::Id> id = AwaitStep(&lock)) {
      --idle_;
      ProvideThread();
      RunStep(*id, &lock);
      ++idle_;
    }
    --idle_;
    Thread earlier = std::exchange(last_ended_, std::move(*self));
    threads_.erase(self);
    changed_->NotifyAll();  // another idle thread takes over the timer
    lock.unlock();
    earlier.reset();
  }

  // nullopt: the lane does not need this thread.
  std::optional<LaneQueue::Id> AwaitStep(Lock* lock) {
    constexpr std::size_t kMaxIdleThreads = 3;
    constexpr Duration kMaxIdleTime = std::chrono::seconds(5);
    const Instant end_at = Now() + kMaxIdleTime;
    while (!closing_) {
      const Instant now = Now();
      if (const std::optional<LaneQueue::Id> id = queue_.Begin(now)) return id;
      const Instant next = queue_.NextBegin();
      const bool is_needed = idle_ == 1 && next != Instant::max();
      if (!is_needed && (idle_ > kMaxIdleThreads || now >= end_at)) break;
      changed_->WaitFor(lock, (is_needed ? next : std::min(next, end_at)) - now);
    }
    return std::nullopt;
  }

  void RunStep(LaneQueue::Id id, Lock* lock) {
    constexpr std::uint64_t kLoggedFailure = 3;
    const Entry& entry = entries_.at(id);
    lock->unlock();
    const StatusOr<Duration> pause = entry.task.step();
    lock->lock();
    if ((pause.ok() && *pause == kTaskDone) || entry.group->stopping()) {
      Destroy(id, lock);
      return queue_.Remove(id, Now());
    }
    const auto failures = queue_.End(id, pause.ok() ? std::optional(*pause) : std::nullopt, Now());
    if (failures == kLoggedFailure) {
      LogWarning("{} is delayed: {}", entry.task.name, ToString(pause.status()));
    }
  }

  // Destroys the step's captures without the lock, and before the group's Stop can return.
  void Destroy(LaneQueue::Id id, Lock* lock) {
    auto entry = entries_.extract(id);
    lock->unlock();
    entry.mapped().task.step = nullptr;
    entry.mapped().group->Release({lane_, id});
    lock->lock();
  }

  SchedulerEnvironment* const environment_;
  const TaskLane lane_;
  const WorkKind kind_;
  const char* const name_;
  std::mutex mutex_;  // guards what follows
  const std::unique_ptr<SchedulerEnvironment::Condition> changed_;
  LaneQueue queue_;
  std::map<LaneQueue::Id, Entry> entries_;
  std::list<Thread> threads_;
  Thread last_ended_;
  std::size_t idle_ = 0;  // threads that run no step
  bool closing_ = false;
};

Scheduler::Scheduler(SchedulerEnvironment* environment) : environment_(environment) {
  const auto add = [this](TaskLane lane, const LaneQueue::Width& width, WorkKind kind,
                          const char* name) {
    lanes_[lane] = std::make_unique<Workers>(environment_, lane, width, kind, name);
  };
  add(TaskLane::kUpkeep, {.min = 16, .max = 16}, WorkKind::kUpkeep, "upkeep");
  // More than the queries that a node runs at once, for which some calls wait.
  add(TaskLane::kCalls, {.min = 40, .max = 40}, WorkKind::kUpkeep, "catalog");
  add(TaskLane::kTails, {.min = 2, .max = 2}, WorkKind::kRequests, "tail");
  add(TaskLane::kFollowers, {.min = 2, .max = 64}, WorkKind::kFollowers, "follower");
  // Room for the most calls of the most hooks, so that a slow program delays no other.
  add(TaskLane::kHookCalls, {.min = 4096, .max = 4096}, WorkKind::kFollowers, "hook-call");
  add(TaskLane::kJobs, {.min = 64, .max = 64}, WorkKind::kJobs, "job");
  add(TaskLane::kJobSlices, {.min = 64, .max = 64}, WorkKind::kJobs, "job-slice");
  add(TaskLane::kCounts, {.min = 1, .max = 1}, WorkKind::kColumns, "counts");
  add(TaskLane::kColumns, {.min = 16, .max = 16}, WorkKind::kUrgentColumns, "urgent-columns");
  add(TaskLane::kBlocks, {.min = 16, .max = 16}, WorkKind::kColumns, "columns");
}

Scheduler::~Scheduler() = default;

TaskGroup::TaskGroup(Scheduler* scheduler)
    : scheduler_(scheduler), changed_(scheduler->environment_->NewCondition()) {}

TaskGroup::TaskId TaskGroup::Add(Task task) {
  const TaskLane lane = task.lane;
  return {lane, scheduler_->lanes_.at(lane)->Add(this, std::move(task), /*must_run=*/false)};
}

void TaskGroup::Wake(const TaskId& task) {
  scheduler_->lanes_.at(task.first)->Wake(task.second);
}

bool TaskGroup::Run(TaskLane lane, std::function<void()> work) {
  Task task;
  task.step = [work = std::move(work)] {
    work();
    return kTaskDone;
  };
  return scheduler_->lanes_.at(lane)->Add(this, std::move(task), /*must_run=*/true) != 0;
}

bool TaskGroup::Pause(Duration time) {
  const Clock& clock = *scheduler_->environment_;
  const Instant end = clock.Now() + time;
  std::unique_lock lock(mutex_);
  for (Instant now = clock.Now(); !stopping_ && now < end; now = clock.Now()) {
    changed_->WaitFor(&lock, end - now);
  }
  return !stopping_;
}

void TaskGroup::Stop() {
  std::unique_lock lock(mutex_);
  stopping_ = true;
  changed_->NotifyAll();
  const std::set<TaskId> tasks = tasks_;
  lock.unlock();
  for (const auto& [lane, id] : tasks) scheduler_->lanes_.at(lane)->Cancel(id);
  lock.lock();
  while (!tasks_.empty()) changed_->Wait(&lock);
}

bool TaskGroup::Admit(const TaskId& task, bool must_run) {
  const std::lock_guard lock(mutex_);
  if (stopping_ && (!must_run || tasks_.empty())) return false;
  tasks_.insert(task);
  return true;
}

void TaskGroup::Release(const TaskId& task) {
  const std::lock_guard lock(mutex_);
  tasks_.erase(task);
  if (tasks_.empty()) changed_->NotifyAll();
}

void RunInParallel(Scheduler* scheduler, TaskLane lane, std::size_t count,
                   const std::function<void(std::size_t)>& task) {
  if (count == 0) return;
  const auto call = [&task](std::size_t index) {
    const ComputeTurns::Turn turn(IsBulkThread() ? ComputeTurns::OfProcess() : nullptr);
    task(index);
  };
  if (count == 1) return call(0);
  std::atomic<std::size_t> next{0};
  const auto work = [&] {
    for (std::size_t i = next++; i < count; i = next++) call(i);
    return kTaskDone;
  };
  TaskGroup parts(scheduler);
  for (std::size_t i = 1; i < count; ++i) {
    parts.Add({.name = "part of a step", .lane = lane, .step = work});
  }
  work();
  parts.Stop();
}

}  // namespace carillon
