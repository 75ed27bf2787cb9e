#include "server/members/writer_watch.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>

#include "base/model/chunk_info.h"

namespace carillon {
namespace {

class WriterWatchTest : public testing::Test {
 protected:
  static constexpr std::uint64_t kStart = 10'000;

  WriterStatus Sealing(std::uint64_t number, std::uint64_t behind) const {
    return {.dc = "1", .number = number, .sealed = Epoch(now_ - 1 - behind), .heard_at = now_};
  }
  // Observes a list every 5 s. The watermark follows the first writer, and never goes back.
  void Watch(std::uint64_t seconds, const std::function<std::vector<WriterStatus>()>& writers) {
    for (const std::uint64_t end = now_ + seconds; now_ < end; now_ += 5) {
      WriterList list{.now_seconds = now_, .writers = writers(), .partial = partial_};
      watermark_ = std::max(watermark_, list.writers.front().sealed);
      if (watermark_ > Seal::kNothing) list.watermarks["1"] = watermark_;
      list.collectors[9] = "edge\x1b";
      for (const auto& one : watch_.Observe(list, Instant(std::chrono::seconds(now_)))) {
        given_up_.push_back(one.number);
      }
    }
  }
  std::string Advice() const {
    std::string text;
    for (const auto& one : watch_.advice()) text += one.kind.name() + ": " + one.text;
    return text;
  }

  WriterWatch watch_{"clicks"};
  std::uint64_t now_ = kStart;
  Epoch watermark_;
  bool partial_ = false;
  std::vector<std::uint64_t> given_up_;
};

TEST_F(WriterWatchTest, NamesTheWriterThatHoldsTheWatermarkForAMinute) {
  const auto one_is_behind = [this] {
    WriterStatus slow = Sealing(2, 600);
    slow.origin = {.address = "10.0.0.5", .user = "ann", .cell = "web3"};
    return std::vector{slow, Sealing(1, 0)};
  };
  Watch(5, [this] { return std::vector{Sealing(1, 0)}; });
  Watch(55, one_is_behind);
  EXPECT_EQ(Advice(), "");
  Watch(5, one_is_behind);
  EXPECT_EQ(Advice(),
            "writer_behind: the seconds of the last 1 min 00 s in dc 1 are not complete: writer 2 "
            "(ann at 10.0.0.5, cell web3) is 10 min 00 s behind");
  EXPECT_EQ(watch_.numbers().at("1").age_seconds, 60);
  Watch(3600, one_is_behind);  // the watermark advances again, ten minutes late
  EXPECT_THAT(Advice(), testing::StartsWith("writer_behind"));
  Watch(5, [this] { return std::vector{Sealing(2, 0), Sealing(1, 0)}; });
  EXPECT_EQ(Advice(), "");
}

TEST_F(WriterWatchTest, AWriterThatWaitsAMinuteForLateEventsIsNormal) {
  Watch(600, [this] { return std::vector{Sealing(1, 62), Sealing(2, 0)}; });
  EXPECT_EQ(Advice(), "");
}

TEST_F(WriterWatchTest, ASilentWriterNeedsNoAdminAndIsGivenUpOnce) {
  WriterStatus silent = Sealing(9, 0);
  Watch(100, [&] { return std::vector{silent, Sealing(1, 0)}; });
  EXPECT_THAT(Advice(), testing::StartsWith("watermark_stands"));
  EXPECT_THAT(Advice(), testing::HasSubstr("the collector edge"));
  EXPECT_THAT(Advice(), testing::Not(testing::HasSubstr("\x1b")));
  EXPECT_TRUE(IsClusterWell(watch_.advice()));
  silent.state = WriterState::kGivenUp;
  Watch(100, [&] { return std::vector{Sealing(1, 0), silent}; });
  EXPECT_EQ(Advice(), "");
  EXPECT_THAT(given_up_, testing::ElementsAre(9));
}

TEST_F(WriterWatchTest, ABackfillAloneLeavesAllWell) {
  Watch(600, [this] { return std::vector{WriterStatus{"1", 1, Seal::kNothing, now_}}; });
  EXPECT_EQ(VerdictOf(watch_.advice()), HealthVerdict::kAllWell);
}

TEST_F(WriterWatchTest, WritersGetAMinuteAfterAnOutage) {
  const std::vector stuck = {Sealing(1, 0)};
  Watch(5, [&] { return stuck; });
  partial_ = true;
  Watch(600, [&] { return stuck; });
  partial_ = false;
  Watch(55, [&] { return stuck; });
  EXPECT_EQ(Advice(), "");
}

TEST_F(WriterWatchTest, NamesAFewOfThousands) {
  Watch(70, [this] {
    std::vector<WriterStatus> writers;
    for (std::uint64_t i = 0; i < 5000; ++i) writers.push_back(Sealing(100 + i, 600));
    return writers;
  });
  EXPECT_THAT(Advice(), testing::EndsWith("and 4,997 of the others too"));
}

}  // namespace
}  // namespace carillon
