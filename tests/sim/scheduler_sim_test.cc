#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "feed/scheduler.h"
#include "tests/sim/feed/sim_environment.h"

namespace carillon {
namespace {

using std::chrono::milliseconds;

// The shipped Scheduler on fibers, where each step has an exact time.
class SchedulerSimTest : public testing::Test {
 protected:
  using Notes = std::vector<std::string>;

  // Runs `script` on a fiber for a simulated minute, and then ends the world.
  void Play(const std::function<void(Scheduler*, TaskGroup*)>& script) {
    fibers_.Spawn([&] {
      Scheduler scheduler(&environment_);
      TaskGroup tasks(&scheduler);
      script(&scheduler, &tasks);
    });
    while (shared_.events.RunNext(60 * kSecond)) {
    }
    fibers_.End();
  }
  void Note(std::string_view what) {
    notes_.push_back(fmt::format("{} ms: {}", shared_.events.now() / kMillisecond, what));
  }

  ClusterShared shared_{1, {}, {}, false};
  Fibers fibers_{&shared_.events};
  SimEnvironment environment_{&shared_, &fibers_};
  Notes notes_;
};

TEST_F(SchedulerSimTest, StepsFollowPausesErrorsAndWakes) {
  const std::vector<StatusOr<Duration>> results = {Duration(milliseconds(30)),
                                                   Unavailable("not now"), kUntilWoken, kTaskDone};
  Play([&](Scheduler* /*scheduler*/, TaskGroup* tasks) {
    const auto step = [&] {
      Note("step");
      return results.at(notes_.size() - 1);
    };
    const auto task = tasks->Add({.name = "task", .first_pause = milliseconds(10), .step = step});
    // By then the lane has no thread.
    for (int wake = 0; wake < 2 && fibers_.Sleep(20 * kSecond); ++wake) tasks->Wake(task);
  });
  EXPECT_EQ(notes_, (Notes{"10 ms: step", "40 ms: step", "140 ms: step", "20000 ms: step"}));
}

TEST_F(SchedulerSimTest, ALaneWidensWhileTurnsHangAndStopEndsTheirPauses) {
  Play([this](Scheduler* /*scheduler*/, TaskGroup* tasks) {
    for (int turn = 0; turn < 5; ++turn) {
      tasks->Run(TaskLane::kFollowers, [this, tasks] {
        Note("turn");
        EXPECT_FALSE(tasks->Pause(std::chrono::hours(1)));
      });
    }
    EXPECT_TRUE(tasks->Pause(milliseconds(1000)));
    tasks->Stop();
    Note("stopped");
  });
  EXPECT_EQ(notes_, (Notes{"0 ms: turn", "0 ms: turn", "200 ms: turn", "200 ms: turn",
                           "400 ms: turn", "1000 ms: stopped"}));
}

TEST_F(SchedulerSimTest, ParallelCallsTakeAsLongAsOne) {
  Play([this](Scheduler* scheduler, TaskGroup* /*tasks*/) {
    RunInParallel(scheduler, TaskLane::kJobSlices, 8,
                  [this](std::size_t /*part*/) { environment_.Sleep(milliseconds(70)); });
    Note("done");
  });
  EXPECT_EQ(notes_, (Notes{"70 ms: done"}));
}

TEST_F(SchedulerSimTest, WorkStillRunsWhileTheWorldEnds) {
  Play([this](Scheduler* /*scheduler*/, TaskGroup* tasks) {
    tasks->Add({.name = "endless", .step = []() -> Duration { return milliseconds(900); }});
    EXPECT_FALSE(fibers_.Sleep(3600 * kSecond));
    tasks->Run(TaskLane::kCalls, [this] { Note("work"); });
    tasks->Stop();
    Note("stopped");
  });
  EXPECT_EQ(notes_, (Notes{"60000 ms: work", "60000 ms: stopped"}));
}

}  // namespace
}  // namespace carillon
