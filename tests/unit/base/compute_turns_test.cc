#include "base/process/compute_turns.h"

#include <gtest/gtest.h>

#include <atomic>
#include <thread>
#include <vector>

namespace carillon {
namespace {

class SliceClock final : public Clock {
 public:
  Instant Now() const override { return Instant() + slices.load() * ComputeTurns::kSlice; }
  WallTime WallNow() const override { return {}; }

  std::atomic<int> slices{0};
};

TEST(ComputeTurnsTest, LetsAllThatWaitGoFirstWhenTheSliceIsOver) {
  SliceClock clock;
  ComputeTurns turns(1, &clock);
  std::vector<std::size_t> order;  // guarded by the one turn
  std::vector<std::jthread> threads;
  const ComputeTurns::Turn turn(&turns);
  for (std::size_t i = 1; i <= 3; ++i) {
    threads.emplace_back([&, i] {
      const ComputeTurns::Turn own(&turns);
      order.push_back(i);
    });
    while (turns.waiting() < i) std::this_thread::yield();
  }
  ComputeTurns::Yield();
  EXPECT_TRUE(order.empty());
  ++clock.slices;
  ComputeTurns::Yield();
  EXPECT_EQ(order, (std::vector<std::size_t>{1, 2, 3}));
}

TEST(ComputeTurnsTest, NeverLetsMoreComputeThanItHasTurns) {
  SliceClock clock;
  ComputeTurns turns(2, &clock);
  std::atomic<int> computing{0};
  std::vector<std::jthread> threads(6);
  for (std::jthread& thread : threads) {
    thread = std::jthread([&] {
      const ComputeTurns::Turn turn(&turns);
      for (int i = 0; i < 16; ++i) {  // together shorter than kLongestTurn
        EXPECT_LE(++computing, 2);
        ++clock.slices;
        --computing;
        ComputeTurns::Yield();
      }
    });
  }
}

TEST(ComputeTurnsTest, AnotherKindDoesNotWaitForAllQueries) {
  SliceClock clock;
  ComputeTurns turns(1, &clock);
  std::vector<WorkKind> order;  // guarded by the one turn
  {
    std::vector<std::jthread> threads;
    const ComputeTurns::Turn turn(&turns);
    for (std::size_t i = 1; i <= 5; ++i) {
      threads.emplace_back([&, i] {
        ClassifyThread(i < 5 ? WorkKind::kQueries : WorkKind::kJobs, "test");
        const ComputeTurns::Turn own(&turns);
        order.push_back(KindOfThread());
        ++clock.slices;
      });
      while (turns.waiting() < i) std::this_thread::yield();
    }
  }
  EXPECT_EQ(order.at(1), WorkKind::kJobs);
}

TEST(ComputeTurnsTest, APauseFreesTheTurn) {
  SliceClock clock;
  ComputeTurns turns(1, &clock);
  const ComputeTurns::Turn turn(&turns);
  const ComputeTurns::Pause pause;
  std::thread([&] { const ComputeTurns::Turn other(&turns); }).join();
}

TEST(ComputeTurnsTest, AThreadThatHangsLosesItsTurn) {
  SliceClock clock;
  ComputeTurns turns(1, &clock);
  const ComputeTurns::Turn turn(&turns);
  clock.slices = static_cast<int>(ComputeTurns::kLongestTurn / ComputeTurns::kSlice);
  std::thread([&] { const ComputeTurns::Turn other(&turns); }).join();
  ComputeTurns::Yield();
  EXPECT_EQ(turns.waiting(), 0u);
}

}  // namespace
}  // namespace carillon
