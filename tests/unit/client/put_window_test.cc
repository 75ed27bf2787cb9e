#include "client/routing/put_window.h"

#include <set>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/random.h"

namespace carillon {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class PutWindowTest : public ::testing::Test {
 protected:
  static constexpr std::size_t kQuarter = PutWindow::kMaxBytes / 4;

  static PutWindow::Ticket Put(std::uint64_t number) { return {.began = {}, .number = number}; }
  // Adds the puts `first` to `last` of a quarter each, and returns how many may be sent.
  int Add(const std::string& node, std::uint64_t first, std::uint64_t last) {
    int sent = 0;
    for (std::uint64_t i = first; i <= last; ++i) sent += window_.Add(node, Put(i), kQuarter);
    return sent;
  }

  PutWindow window_;
};

TEST_F(PutWindowTest, SendsUntilItIsFullAndThenOneForEachThatEnds) {
  EXPECT_EQ(Add("a", 1, 6), 4);
  EXPECT_THAT(window_.End("a", Put(3)), ElementsAre(Put(5)));
  EXPECT_THAT(window_.End("a", Put(1)), ElementsAre(Put(6)));
  EXPECT_THAT(window_.End("a", Put(2)), IsEmpty());
  EXPECT_EQ(Add("a", 7, 8), 1);
}

TEST_F(PutWindowTest, AFullWindowDoesNotHoldUpAnotherNode) {
  EXPECT_EQ(Add("a", 1, 10), 4);
  EXPECT_EQ(Add("b", 11, 14), 4);
}

TEST_F(PutWindowTest, SendsTheCallThatBeganFirst) {
  EXPECT_EQ(Add("a", 1, 5), 4);
  const PutWindow::Ticket later{.began = Instant(std::chrono::seconds(2)), .number = 6};
  const PutWindow::Ticket sooner{.began = Instant(std::chrono::seconds(1)), .number = 7};
  EXPECT_FALSE(window_.Add("a", later, kQuarter));
  EXPECT_FALSE(window_.Add("a", sooner, kQuarter));
  EXPECT_THAT(window_.End("a", Put(1)), ElementsAre(Put(5)));
  EXPECT_THAT(window_.End("a", Put(2)), ElementsAre(sooner));
}

TEST_F(PutWindowTest, ARepeatPassesYoungerPutsWhichThenWaitForIt) {
  EXPECT_EQ(Add("a", 1, 10), 4);
  EXPECT_THAT(window_.End("a", Put(1)), ElementsAre(Put(5)));
  EXPECT_EQ(Add("a", 1, 1), 1);
  EXPECT_THAT(window_.End("a", Put(2)), IsEmpty());
  EXPECT_THAT(window_.End("a", Put(1)), ElementsAre(Put(6)));
}

TEST_F(PutWindowTest, TwoPutsOfAnySizeOverlap) {
  EXPECT_TRUE(window_.Add("a", Put(1), 2 * PutWindow::kMaxBytes));
  EXPECT_TRUE(window_.Add("a", Put(2), 2 * PutWindow::kMaxBytes));
  EXPECT_EQ(Add("a", 3, 5), 0);
  EXPECT_THAT(window_.End("a", Put(1)), ElementsAre(Put(3), Put(4)));
}

TEST_F(PutWindowTest, IgnoresTheEndOfAPutThatIsNotUnderWay) {
  EXPECT_EQ(Add("a", 1, 5), 4);
  EXPECT_THAT(window_.End("b", Put(1)), IsEmpty());
  EXPECT_THAT(window_.End("a", Put(5)), IsEmpty());
  EXPECT_THAT(window_.End("a", Put(1)), ElementsAre(Put(5)));
  EXPECT_THAT(window_.End("a", Put(1)), IsEmpty());
}

// The deadlines of the calls depend on this.
TEST_F(PutWindowTest, TheOldestPutNeverWaitsWhileAttemptsFailAtRandom) {
  Random random(1);
  std::set<std::uint64_t> under_way;
  std::set<std::uint64_t> waiting;
  const auto add = [&](std::uint64_t number) {
    const bool is_sent = window_.Add("a", Put(number), 1 + random.Below(kQuarter));
    (is_sent ? under_way : waiting).insert(number);
  };
  for (std::uint64_t number = 0; number < 500; ++number) add(number);
  while (!under_way.empty()) {
    ASSERT_TRUE(waiting.empty() || *under_way.begin() < *waiting.begin());
    const auto place = static_cast<std::ptrdiff_t>(random.Below(under_way.size()));
    const std::uint64_t ended = *std::next(under_way.begin(), place);
    under_way.erase(ended);
    for (const PutWindow::Ticket& next : window_.End("a", Put(ended))) {
      ASSERT_EQ(waiting.erase(next.number), 1U);
      under_way.insert(next.number);
    }
    if (random.Below(3) == 0) add(ended);
  }
  EXPECT_THAT(waiting, IsEmpty());
}

}  // namespace
}  // namespace carillon
