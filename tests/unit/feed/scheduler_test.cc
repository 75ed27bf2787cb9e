#include "feed/scheduler.h"

#include <condition_variable>
#include <future>

#include <gtest/gtest.h>

#include "base/process/work.h"

namespace carillon {
namespace {

using namespace std::chrono_literals;

class SchedulerTest : public testing::Test {
 protected:
  void Count() {
    const std::lock_guard lock(mutex_);
    ++count_;
    counted_.notify_all();
  }
  // The time limit only stops a hang.
  bool AwaitCount(int count) {
    std::unique_lock lock(mutex_);
    return counted_.wait_for(lock, 60s, [&] { return count_ >= count; });
  }

  std::mutex mutex_;
  std::condition_variable counted_;
  int count_ = 0;
  Scheduler scheduler_;
  TaskGroup tasks_{&scheduler_};
};

TEST_F(SchedulerTest, ALaneRunsWhileAllOthersAreFull) {
  const auto lanes = {TaskLane::kUpkeep,  TaskLane::kCalls,     TaskLane::kFollowers,
                      TaskLane::kJobs,    TaskLane::kJobSlices, TaskLane::kCounts,
                      TaskLane::kColumns, TaskLane::kBlocks};
  int count = 0;
  for (const TaskLane open : lanes) {
    TaskGroup hanging(&scheduler_);
    for (const TaskLane lane : lanes) {
      for (int i = 0; i < 70 && lane != open; ++i) hanging.Run(lane, [&] { hanging.Pause(1h); });
    }
    tasks_.Run(open, [this, open] {
      EXPECT_EQ(IsBulkThread(), open >= TaskLane::kJobs);
      Count();
    });
    ASSERT_TRUE(AwaitCount(++count));
    hanging.Stop();
  }
}

TEST_F(SchedulerTest, TheCallsOfRunInParallelOverlap) {
  RunInParallel(&scheduler_, TaskLane::kBlocks, 4, [this](std::size_t /*part*/) {
    Count();
    EXPECT_TRUE(AwaitCount(4));
  });
  EXPECT_EQ(count_, 4);
}

TEST_F(SchedulerTest, OneCallOfRunInParallelNeedsNoScheduler) {
  for (const std::size_t count : {0U, 1U}) {
    RunInParallel(nullptr, TaskLane::kBlocks, count, [this](std::size_t /*part*/) { Count(); });
  }
  EXPECT_EQ(count_, 1);
}

TEST_F(SchedulerTest, FollowersThatHangHoldUpNoOther) {
  for (int i = 0; i < 5; ++i) tasks_.Run(TaskLane::kFollowers, [this] { tasks_.Pause(1h); });
  tasks_.Run(TaskLane::kFollowers, [this] { Count(); });
  EXPECT_TRUE(AwaitCount(1));
}

TEST_F(SchedulerTest, ATaskRepeatsAfterPausesAndErrorsBesideAStepThatHangs) {
  const auto step = [this, steps = 0]() mutable -> StatusOr<Duration> {
    Count();
    if (++steps == 2) return Unavailable("not now");
    return steps == 4 ? kTaskDone : 1ms;
  };
  tasks_.Add({.name = "late", .first_pause = 1h, .step = step});
  tasks_.Add({.name = "soon", .first_pause = 10ms, .step = step});
  tasks_.Run(TaskLane::kUpkeep, [this] { tasks_.Pause(1h); });
  EXPECT_TRUE(AwaitCount(4));
  tasks_.Stop();
  EXPECT_EQ(count_, 4);
}

TEST_F(SchedulerTest, NoWakeIsLost) {
  const auto step = [this] {
    Count();
    return kUntilWoken;
  };
  const auto task = tasks_.Add({.name = "woken", .first_pause = kUntilWoken, .step = step});
  for (int i = 1; i <= 1000; ++i) {
    tasks_.Wake(task);
    ASSERT_TRUE(AwaitCount(i));
  }
}

TEST_F(SchedulerTest, StopWaitsForWorkAndItsSuccessorsAndThenRefusesMore) {
  tasks_.Run(TaskLane::kFollowers, [this] {
    EXPECT_FALSE(tasks_.Pause(1h));
    tasks_.Run(TaskLane::kFollowers, [this] { Count(); });
  });
  tasks_.Stop();
  EXPECT_EQ(count_, 1);
  EXPECT_FALSE(tasks_.Run(TaskLane::kFollowers, [] {}));
}

TEST_F(SchedulerTest, StopDoesNotWaitForALaneThatAnotherGroupFills) {
  tasks_.Run(TaskLane::kCounts, [this] { EXPECT_FALSE(tasks_.Pause(60s)); });
  TaskGroup queued(&scheduler_);
  const auto step = [this] {
    Count();
    return kTaskDone;
  };
  queued.Add({.name = "queued", .lane = TaskLane::kCounts, .step = step});
  queued.Stop();
  tasks_.Stop();
  EXPECT_EQ(count_, 0);
}

TEST_F(SchedulerTest, StopRacesWithCallersAndLeavesNothingBehind) {
  for (int round = 0; round < 100; ++round) {
    const auto ran = std::make_shared<std::atomic<int>>(0);
    TaskGroup group(&scheduler_);
    std::future<int> accepted = std::async(std::launch::async, [&] {
      int count = 0;
      for (int i = 0; i < 20; ++i) {
        if (i == round % 20) Count();
        group.Wake(group.Add({.name = "busy", .step = [ran]() -> Duration { return 1ms; }}));
        if (group.Run(TaskLane::kCalls, [ran] { ++*ran; })) ++count;
      }
      return count;
    });
    ASSERT_TRUE(AwaitCount(round + 1));
    group.Stop();
    const int ran_before_stop = *ran;
    EXPECT_EQ(accepted.get(), ran_before_stop);
    EXPECT_EQ(ran.use_count(), 1);
  }
}

}  // namespace
}  // namespace carillon
