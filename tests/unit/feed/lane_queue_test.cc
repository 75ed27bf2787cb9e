#include "feed/lane_queue.h"

#include <vector>

#include <gtest/gtest.h>

namespace carillon {
namespace {

using namespace std::chrono_literals;

class LaneQueueTest : public testing::Test {
 protected:
  using Ids = std::vector<LaneQueue::Id>;
  Ids BeginAll(LaneQueue* queue) const {
    Ids begun;
    while (const auto id = queue->Begin(now_)) begun.push_back(*id);
    return begun;
  }

  Instant now_{1h};
  LaneQueue queue_{{.min = 2, .max = 7}};
};

TEST_F(LaneQueueTest, ATaskRunsAfterItsPauseOrWhenItIsWoken) {
  const auto task = queue_.Add(3s, now_);
  EXPECT_EQ(queue_.Begin(now_ + 3s - 1ns), std::nullopt);
  now_ += 3s;
  ASSERT_EQ(BeginAll(&queue_), Ids{task});
  queue_.End(task, kUntilWoken, now_);
  EXPECT_EQ(queue_.NextBegin(), Instant::max());
  queue_.Wake(task, now_);
  EXPECT_EQ(BeginAll(&queue_), Ids{task});
}

TEST_F(LaneQueueTest, WakesDuringAStepGiveOneMoreStepAfterIt) {
  const auto task = queue_.Add(0s, now_);
  ASSERT_EQ(BeginAll(&queue_), Ids{task});
  queue_.Wake(task, now_);
  queue_.Wake(task, now_);
  EXPECT_EQ(BeginAll(&queue_), Ids{});
  queue_.End(task, kUntilWoken, now_);
  ASSERT_EQ(BeginAll(&queue_), Ids{task});
  queue_.End(task, 1min, now_);
  EXPECT_EQ(queue_.NextBegin(), now_ + 1min);
}

TEST_F(LaneQueueTest, ARemovedTaskCannotBeWoken) {
  const auto task = queue_.Add(1s, now_);
  queue_.Remove(task, now_);
  queue_.Wake(task, now_);
  EXPECT_EQ(queue_.NextBegin(), Instant::max());
}

TEST_F(LaneQueueTest, FailuresBackOffUntilAStepSucceeds) {
  const auto task = queue_.Add(0s, now_);
  std::uint64_t failures = 0;
  for (const auto pause : {100ms, 200ms, 400ms, 800ms, 1600ms, 3200ms, 5000ms, 5000ms}) {
    ASSERT_EQ(queue_.Begin(now_), task);
    EXPECT_EQ(queue_.End(task, std::nullopt, now_), ++failures);
    now_ += pause;
    EXPECT_EQ(queue_.NextBegin(), now_);
  }
  ASSERT_EQ(queue_.Begin(now_), task);
  EXPECT_EQ(queue_.End(task, 0s, now_), 0u);
}

TEST_F(LaneQueueTest, TasksThatAlwaysHaveWorkTakeTurns) {
  LaneQueue narrow({.min = 1, .max = 1});
  const Ids tasks = {narrow.Add(0s, now_), narrow.Add(0s, now_), narrow.Add(0s, now_)};
  for (std::size_t step = 0; step < 9; ++step) {
    ASSERT_EQ(BeginAll(&narrow), Ids{tasks[step % 3]});
    now_ += 1s;
    narrow.End(tasks[step % 3], -1min, now_);
  }
}

TEST_F(LaneQueueTest, TheLaneWidensToItsLimitWhileStepsHangAndThenShrinks) {
  Ids tasks;
  for (int i = 0; i < 10; ++i) tasks.push_back(queue_.Add(0s, now_));
  for (const std::size_t more : {2u, 2u, 3u, 0u}) {
    EXPECT_EQ(BeginAll(&queue_).size(), more);
    now_ += LaneQueue::kWidenAfter;
  }
  EXPECT_EQ(queue_.NextBegin(), Instant::max());
  // Three steps go on hanging, and two others run beside them without a delay.
  for (std::size_t i = 3; i < tasks.size(); ++i) queue_.Remove(tasks[i], now_);
  for (int i = 0; i < 10; ++i) queue_.Add(0s, now_);
  EXPECT_EQ(BeginAll(&queue_).size(), 2u);
}

}  // namespace
}  // namespace carillon
