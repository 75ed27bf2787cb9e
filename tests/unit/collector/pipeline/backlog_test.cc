// A backlog that is longer than the window of the outbox, through the whole pipeline.
#include <atomic>
#include <chrono>
#include <thread>

#include "base/model/epoch_refusal.h"
#include "storage/segment_format.h"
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

TEST_F(BacklogTest, DeliveredEventsLeaveTheDiskOfAnIdleCollector) {
  ASSERT_TRUE(Open().ok());
  const auto has_first_segment = [&](const std::string& log) {
    return files.Exists(fmt::format("/spool/{}/segments/{}", log, SegmentFileName(SegmentId(1))));
  };
  KeepSeconds(1, kNow, "a");
  ASSERT_TRUE(AwaitWaiting(0));
  EXPECT_TRUE(
      PassUntil([&] { return !has_first_segment("intake") && !has_first_segment("outbox"); }));
  pipeline.reset();
  ASSERT_TRUE(Open().ok());
  KeepSeconds(1, kNow + 1, "a");
  ASSERT_TRUE(pipeline->Drain(std::chrono::seconds(60)).ok());
  EXPECT_EQ(store.committed_events(), 2U);
  EXPECT_EQ(pipeline->stats().damaged, 0U);
}

// The store takes nothing of a bucket whose name begins with "stuck". A tenant has one bucket.
class SharedSpoolTest : public BacklogTest {
 protected:
  static constexpr std::uint64_t kSpoolBytes = 2 * kMinSpoolBytes;

  SharedSpoolTest() {
    store.BeforePut([](const std::string& bucket, const ChunkKey&) {
      return bucket.starts_with("stuck") ? ResourceExhausted("quota") : OkStatus();
    });
  }
  Status OpenShared(bool is_shared = true) {
    pipeline.reset();
    PipelineOptions with = options();
    with.max_spool_bytes = kSpoolBytes;
    with.window = window_;
    with.is_shared = [is_shared] { return is_shared; };
    return OpenWith(with);
  }
  // Sends 16 KB that no compression shrinks, and waits until the outbox has them.
  Status Send(const std::string& tenant) {
    Bytes value;
    while (value.size() < 16'000) value += static_cast<char>(random_.Next());
    const ChunkKey key{Epoch(clock.wall_seconds()), "1", "cell0", "WEB", "", ++chunks_};
    const ChunkInfo info{.key = key,
                         .events = 1,
                         .raw_bytes = value.size(),
                         .value_bytes = static_cast<std::uint32_t>(value.size()),
                         .value_crc = Crc32c(value)};
    std::promise<Status> answer;
    pipeline->KeepChunk(
        {.tenant = tenant, .bucket = tenant, .info = info, .value = SharedBytes(std::move(value))},
        [&](const Status& status) { answer.set_value(status); });
    return answer.get_future().get();
  }
  // Returns the bytes that were accepted before the first refusal.
  std::uint64_t Fill(const std::string& tenant) {
    std::uint64_t bytes = 0;
    while (bytes < 2 * kSpoolBytes && Send(tenant).ok()) bytes += 16'000;
    return bytes;
  }

  Random random_{1};
  std::uint64_t chunks_ = 0;
};

TEST_F(SharedSpoolTest, ASingleTenantGetsTheWholeSpool) {
  ASSERT_TRUE(OpenShared(/*is_shared=*/false).ok());
  EXPECT_GT(Fill("stuck"), kSpoolBytes * 9 / 10);
  EXPECT_THAT(pipeline->stats().crowding, testing::IsEmpty());
}

TEST_F(SharedSpoolTest, EachTenantThatFillsItLeavesRoomAlsoAfterARestart) {
  ASSERT_TRUE(OpenShared().ok());
  EXPECT_GT(Fill("stuck1"), kSpoolBytes * 2 / 3);
  EXPECT_GT(Fill("stuck2"), kSpoolBytes / 20);
  ASSERT_TRUE(OpenShared().ok());
  EXPECT_THAT(Send("stuck2"), HasCode(StatusCode::kResourceExhausted));
  EXPECT_THAT(Send("stuck1"), HasCode(StatusCode::kResourceExhausted));
  EXPECT_EQ(Send("calm"), OkStatus());
  const PipelineStats stats = pipeline->stats();
  EXPECT_FALSE(stats.is_full);
  EXPECT_THAT(stats.crowding, testing::ElementsAre(testing::Field(&RefusedTenant::name, "stuck1"),
                                                   testing::Field(&RefusedTenant::name, "stuck2")));
  store.BeforePut(nullptr);
  EXPECT_TRUE(PassUntil([&] { return pipeline->stats().crowding.empty(); }));
  EXPECT_TRUE(PassUntil([&] { return pipeline->stats().spool_bytes() < kSpoolBytes / 2; }));
  EXPECT_EQ(Send("stuck1"), OkStatus());
}

// The finished chunks are in the segments after those of the stuck tenant.
TEST_F(SharedSpoolTest, AnotherTenantSendsMoreThanTheSpoolHolds) {
  ASSERT_TRUE(OpenShared().ok());
  const std::uint64_t stuck = Fill("stuck") / 16'000;
  for (int i = 0; i < 150; ++i) {
    ASSERT_EQ(Send("calm"), OkStatus()) << i;
    ASSERT_TRUE(PassUntil([&] {
      const PipelineStats stats = pipeline->stats();
      return stats.chunks_waiting == stuck && stats.spool_bytes() < kSpoolBytes * 15 / 16;
    })) << i;
  }
  store.BeforePut(nullptr);
  ASSERT_TRUE(OpenShared().ok());
  EXPECT_TRUE(PassUntil([&] { return store.committed_events() == stuck + 150; }));
}

TEST_F(SharedSpoolTest, AnEventBeforePackedChunksDoesNotKeepThem) {
  ASSERT_TRUE(OpenShared().ok());
  ASSERT_TRUE(Keep("calm", {Event(1)}).ok());
  ASSERT_TRUE(AwaitWaiting(0));
  for (int i = 0; i < 50; ++i) ASSERT_EQ(Send("calm"), OkStatus());
  ASSERT_TRUE(PassUntil([&] { return pipeline->stats().spool_bytes() < kSpoolBytes / 10; }));
  ASSERT_TRUE(Keep("calm", {Event(2)}).ok());
  ASSERT_TRUE(OpenShared().ok());
  EXPECT_TRUE(PassUntil([&] { return store.committed_events() >= 52; }));
  ASSERT_TRUE(AwaitWaiting(0));
  EXPECT_EQ(store.committed_events(), 52U);
}

TEST(SpoolSharesTest, ChunksCountLikeBytes) {
  SpoolShares shares({.bytes = 1'000'000, .chunks = 100});
  EXPECT_EQ(shares.Admit("a", {.chunks = 75}, {.chunks = 75}, Instant()), OkStatus());
  EXPECT_FALSE(shares.Admit("a", {.chunks = 76}, {.chunks = 76}, Instant()).ok());
  EXPECT_EQ(shares.Admit("b", {.chunks = 8}, {.chunks = 84}, Instant()), OkStatus());
  EXPECT_FALSE(shares.Admit("b", {.chunks = 9}, {.chunks = 85}, Instant()).ok());
}

}  // namespace
}  // namespace carillon
