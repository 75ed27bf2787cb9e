// A backlog that is longer than the window of the outbox, through the whole pipeline.
#include <atomic>
#include <chrono>
#include <thread>

#include "base/model/epoch_refusal.h"
#include "tests/unit/collector/pipeline/pipeline_fixture.h"

namespace carillon {
namespace {

class BacklogTest : public PipelineTest {
 protected:
  Status OpenSmall() {
    PipelineOptions with = options();
    with.max_spool_bytes = 16 * kMinSpoolBytes;
    with.window = window_;
    return OpenWith(with);
  }
  // Keeps events that each become a chunk, of the seconds from `first` on.
  void KeepSeconds(int count, std::uint64_t first, const std::string& bucket = "events") {
    std::vector<std::string> lines;
    lines.reserve(static_cast<std::size_t>(count));
    IntakeRequest request{.tenant = "acme",
                          .received_us = static_cast<std::int64_t>(kNow) * 1'000'000};
    for (int i = 0; i < count; ++i) {
      request.events.push_back({.bucket = bucket,
                                .type = "WEB",
                                .time_us = (static_cast<std::int64_t>(first) + i) * 1'000'000,
                                .json = lines.emplace_back(Event(next_++))});
    }
    std::promise<Status> answer;
    pipeline->Keep(request, [&](const Status& status) { answer.set_value(status); });
    ASSERT_TRUE(answer.get_future().get().ok());
  }
  // Lets time pass, 200 times as fast as the real time, until `is_done`. False: it hangs.
  bool PassUntil(const std::function<bool()>& is_done) {
    const Instant began = SystemClock().Now();
    for (int passed = 0; passed < 12'000; std::this_thread::yield()) {
      if (is_done()) return true;
      if (SystemClock().Now() - began < passed * std::chrono::milliseconds(5)) continue;
      clock.Advance(1);
      ++passed;
    }
    return false;
  }
  bool AwaitWaiting(std::uint64_t chunks) {
    return PassUntil([&] {
      const PipelineStats stats = pipeline->stats();
      return stats.unpacked_events == 0 && stats.chunks_waiting == chunks;
    });
  }

  WindowLimits window_{.chunks = 60, .reserved = 2};
  int next_ = 0;
};

TEST_F(BacklogTest, OnlyAWindowIsTriedAndAllIsDeliveredOnceAfterARestart) {
  store.BeforePut([](const std::string&, const ChunkKey&) { return Unavailable("away"); });
  ASSERT_TRUE(OpenSmall().ok());
  KeepSeconds(700, kNow - 1000);
  ASSERT_TRUE(AwaitWaiting(700));
  pipeline.reset();
  const std::vector<ChunkKey> tried = store.puts();
  EXPECT_LE(std::set(tried.begin(), tried.end()).size(), 30U);
  clock.Advance(100);
  ASSERT_TRUE(OpenSmall().ok());
  EXPECT_EQ(pipeline->stats().recovered_chunks, 700U);
  EXPECT_GE(pipeline->stats().oldest, std::chrono::seconds(100));
  store.BeforePut(nullptr);
  ASSERT_TRUE(AwaitWaiting(0));
  EXPECT_THAT(store.Events(),
              testing::AllOf(testing::SizeIs(700), testing::Each(testing::Pair(testing::_, 1))));
}

TEST_F(BacklogTest, ABucketThatRefusesWritesDoesNotFillTheWindow) {
  store.BeforePut([](const std::string& bucket, const ChunkKey&) {
    return bucket == "stuck" ? ResourceExhausted("quota") : OkStatus();
  });
  ASSERT_TRUE(OpenSmall().ok());
  KeepSeconds(300, kNow - 1000, "stuck");
  ASSERT_TRUE(AwaitWaiting(300));
  KeepSeconds(100, kNow - 1000);
  EXPECT_TRUE(PassUntil([&] { return store.committed_events() == 100; }));
}

// The collector's clock was a day ahead, and has been corrected.
TEST_F(BacklogTest, ChunksOfTheFutureDoNotFillTheWindow) {
  window_ = {.chunks = 2400, .reserved = 2};
  store.BeforePut([](const std::string&, const ChunkKey& key) {
    return key.epoch > Epoch(kNow) ? EpochIsAhead(key.epoch, 86'400, 300) : OkStatus();
  });
  ASSERT_TRUE(OpenSmall().ok());
  KeepSeconds(1500, kNow + 86'400);
  ASSERT_TRUE(AwaitWaiting(1500));
  KeepSeconds(10, kNow - 1000);
  EXPECT_TRUE(PassUntil([&] { return store.committed_events() == 10; }));
  store.BeforePut(nullptr);
  clock.Advance(2 * 86'400);
  EXPECT_TRUE(PassUntil([&] { return store.committed_events() == 1510; }));
}

TEST_F(BacklogTest, SealsGoOnWhenTheirBucketIsRemoved) {
  const auto beats = std::make_shared<std::atomic<int>>(0);
  PipelineOptions with = options();
  with.seals = true;
  ASSERT_TRUE(OpenWith(with).ok());
  KeepSeconds(1, kNow, "a");
  KeepSeconds(1, kNow, "b");
  ASSERT_TRUE(AwaitWaiting(0));
  store.BeforeCommit([beats](const Commit& commit) {
    if (commit.bucket == "a") return NotFound("no bucket 'a'");
    ++*beats;
    return OkStatus();
  });
  EXPECT_TRUE(PassUntil([&] { return *beats > 0; }));
}

}  // namespace
}  // namespace carillon
