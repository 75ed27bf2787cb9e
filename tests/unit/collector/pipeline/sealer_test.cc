// The seals of a whole pipeline, wherever its events wait.
#include <atomic>
#include <chrono>
#include <thread>

#include "base/coding.h"
#include "collector/pipeline/parked_chunks.h"
#include "storage/segment_format.h"
#include "tests/unit/collector/pipeline/pipeline_fixture.h"

namespace carillon {
namespace {

class SealerTest : public PipelineTest {
 protected:
  SealerTest() {
    store.BeforeCommit([this](const Commit& commit) { return Hear(commit); });
    store.BeforePut([this](const std::string& bucket, const ChunkKey& key) {
      const bool is_stuck = key.epoch.value() >= stuck_from_ || bucket.starts_with("stuck");
      return is_stuck ? Unavailable("stuck") : OkStatus();
    });
  }
  ~SealerTest() override { pipeline.reset(); }

  void OpenSealing(bool has_one_bucket = false) {
    PipelineOptions with = options();
    with.has_one_bucket = has_one_bucket;
    has_one_bucket_ = has_one_bucket;
    with.seals = true;
    with.max_spool_bytes = 16 * kMinSpoolBytes;
    ASSERT_TRUE(OpenWith(with).ok());
  }
  // Nothing that the pipeline does from now on reaches the disk or the store.
  void Kill() {
    is_down_ = true;
    files.StopAfter(files.operations());
    pipeline.reset();
    Random random(1);
    files.Crash(CrashManner::kKeepNothing, &random);
    is_down_ = false;
  }
  // Lets the spool forget the events, and with them their buckets.
  void AwaitEmptySpool() {
    while (LiveWriters() == 0) std::this_thread::yield();
    while (beats_ < 2) {  // the first beat has written SEALS when the second is sent
      const Instant until = SystemClock().Now() + std::chrono::seconds(2);
      const int before = beats_;
      clock.Advance(1);
      while (beats_ == before && SystemClock().Now() < until) std::this_thread::yield();
    }
    ASSERT_TRUE(pipeline->Drain(std::chrono::seconds(60)).ok());
  }
  // An event that arrives now, and is `age` seconds old.
  Status Post(std::uint64_t age = 0, const std::string& id = "",
              const std::string& bucket = "events") {
    const auto now = static_cast<std::int64_t>(clock.wall_seconds());
    const std::string json = Event(++events_);
    const IntakeRequest request{
        .tenant = "acme",
        .received_us = now * 1'000'000,
        .events = {{.bucket = bucket,
                    .type = "WEB",
                    .time_us = (now - static_cast<std::int64_t>(age)) * 1'000'000,
                    .id = id,
                    .json = json}},
        .deduplicate_seconds = 3600,
        .ack = {.awaits_announcement = true}};
    std::promise<Status> answer;
    pipeline->Keep(request, [&](const Status& status) { answer.set_value(status); });
    return answer.get_future().get();
  }
  // Lets a second pass, and waits for the beat. A very late event in a new bucket wakes the
  // pipeline's threads, which would otherwise sleep for a real second.
  void Beat() {
    const int before = beats_;
    clock.Advance(1);
    (void)Post(100'000, "", fmt::format("wake{}", events_));  // the disk may be full
    const Instant until = SystemClock().Now() + std::chrono::seconds(2);
    while (beats_ == before && SystemClock().Now() < until) std::this_thread::yield();
  }
  void Beats(int count) {
    for (int i = 0; i < count; ++i) Beat();
  }
  bool BeatUntil(const std::function<bool()>& is_done) {
    for (int i = 0; i < 300 && !is_done(); ++i) Beat();
    return is_done();
  }
  bool SealsUpTo(std::uint64_t second) {
    return BeatUntil([&] { return Watermark() >= second; });
  }

  // As the nodes compute it.
  std::uint64_t Watermark(const std::string& bucket = "events") const {
    std::optional<Epoch> least;
    Epoch greatest;
    for (const Writer& writer : WritersOf(bucket)) {
      greatest = std::max(greatest, writer.sealed);
      if (!writer.has_left) KeepLeast(writer.sealed, &least);
    }
    return least.value_or(greatest).value();
  }
  std::size_t LiveWriters(const std::string& bucket = "events") const {
    return static_cast<std::size_t>(
        std::ranges::count(WritersOf(bucket), false, &Writer::has_left));
  }
  std::size_t Writers() const { return WritersOf("events").size(); }

  std::atomic<std::uint64_t> stuck_from_{kMaxEpoch};  // puts of these seconds fail
  std::atomic<bool> is_down_{false};                  // commits fail
  std::atomic<bool> had_no_writer_{false};            // the last live writer has left

 private:
  struct Writer {
    Epoch sealed;
    bool has_left = false;
    int stamp = 0;  // of a seal and a leave, the later one counts
  };

  std::vector<Writer> WritersOf(const std::string& bucket) const {
    const std::lock_guard lock(mutex_);
    std::vector<Writer> writers;
    for (const auto& [key, own] : writers_) {
      if (key.first != bucket) continue;
      const auto found = writers_.find({"", key.second});
      const Writer of_all = found == writers_.end() ? Writer() : found->second;
      writers.push_back({std::max(own.sealed, of_all.sealed),
                         (own.stamp > of_all.stamp ? own : of_all).has_left});
    }
    return writers;
  }
  Status Hear(const Commit& commit) {
    if (commit.seal && !is_down_) {
      const std::lock_guard lock(mutex_);
      const Seal& seal = *commit.seal;
      const std::string bucket = seal.of_all_buckets() ? "" : commit.bucket;
      Writer& writer = writers_[{has_one_bucket_ ? "events" : bucket, seal.number()}];
      writer = {std::max(writer.sealed, seal.epoch), seal.leaves(), ++stamp_};
    }
    if (commit.seal && commit.seal->of_all_buckets()) {
      if (LiveWriters() == 0) had_no_writer_ = true;
      ++beats_;
    }
    return is_down_ ? Unavailable("down") : OkStatus();
  }

  int events_ = 0;
  int stamp_ = 0;
  std::atomic<bool> has_one_bucket_{false};
  std::atomic<int> beats_{0};
  mutable std::mutex mutex_;
  // By bucket and number. The empty name stands for all buckets.
  std::map<std::pair<std::string, std::uint64_t>, Writer> writers_;
};

TEST_F(SealerTest, TheFirstEventOfABucketIsAnnouncedBeforeItIsPacked) {
  OpenSealing();
  ASSERT_TRUE(Post().ok());
  while (LiveWriters() == 0) std::this_thread::yield();  // the clock stands, so no batch closes
  EXPECT_EQ(store.committed_events(), 0U);
  EXPECT_LT(Watermark(), kNow);
  EXPECT_TRUE(SealsUpTo(kNow));
  EXPECT_TRUE(store.Events().contains(Event(1)));
}

TEST_F(SealerTest, AnEventThatHasWaitedForItsClaimHoldsItsSecond) {
  store.BeforeClaim([](const ClaimOrder&) { return Unavailable("stalled"); });
  OpenSealing();
  ASSERT_TRUE(Post(0, "id").ok());
  clock.Advance(8);
  store.BeforeClaim(nullptr);
  EXPECT_TRUE(SealsUpTo(kNow));
  EXPECT_TRUE(store.Events().contains(Event(1)));
}

TEST_F(SealerTest, ADuplicateHoldsNothing) {
  OpenSealing();
  ASSERT_TRUE(Post(0, "id").ok());
  ASSERT_TRUE(Post(0, "id").ok());
  EXPECT_TRUE(SealsUpTo(kNow + 3));
}

TEST_F(SealerTest, AnOutboxThatCannotBeWrittenHoldsTheSealAndIsReported) {
  OpenSealing();
  ASSERT_TRUE(Post().ok());
  files.FailOpens("/spool/outbox/segments/" + SegmentFileName(SegmentId(1)),
                  StatusCode::kResourceExhausted);
  ASSERT_TRUE(BeatUntil([&] { return !pipeline->stats().write_error.ok(); }));
  Beats(4);
  EXPECT_EQ(Watermark(), kNow - 1);
  files.ClearFaults();
  EXPECT_TRUE(SealsUpTo(kNow));
  EXPECT_TRUE(store.Events().contains(Event(1)));
  EXPECT_TRUE(pipeline->stats().write_error.ok());
}

TEST_F(SealerTest, AnUnsentChunkHoldsTheSealAndBecomesOverdue) {
  stuck_from_ = kNow;
  OpenSealing();
  ASSERT_TRUE(Post().ok());
  EXPECT_TRUE(BeatUntil([&] { return pipeline->stats().overdue == 1; }));
  EXPECT_EQ(Watermark(), kNow - 1);
  EXPECT_THAT(pipeline->stats().recent_failure, HasCode(StatusCode::kUnavailable));
  stuck_from_ = kMaxEpoch;
  EXPECT_TRUE(SealsUpTo(kNow + 10));
}

TEST_F(SealerTest, ACleanStopWithAnEmptySpoolHoldsNobody) {
  OpenSealing();
  ASSERT_TRUE(Post().ok());
  ASSERT_TRUE(pipeline->Drain(std::chrono::seconds(60)).ok());
  pipeline.reset();
  EXPECT_EQ(LiveWriters(), 0U);
}

// The event waits in the intake at the first stop, and in the outbox at the second.
TEST_F(SealerTest, AStopWithABacklogHandsItsSecondsToTheNextProcess) {
  stuck_from_ = kNow;
  OpenSealing();
  ASSERT_TRUE(Post().ok());
  while (LiveWriters() == 0) std::this_thread::yield();
  for (int restart = 0; restart < 2; ++restart) {
    pipeline.reset();
    EXPECT_EQ(LiveWriters(), 1U);
    clock.Advance(10);
    OpenSealing();
    Beats(4);
    EXPECT_TRUE(BeatUntil([&] { return LiveWriters() == 1; }));
    EXPECT_LT(Watermark(), kNow);
  }
  stuck_from_ = kMaxEpoch;
  EXPECT_TRUE(SealsUpTo(kNow + 20));
  EXPECT_TRUE(store.Events().contains(Event(1)));
  EXPECT_FALSE(had_no_writer_);
}

TEST_F(SealerTest, AfterACrashTheNextProcessHoldsTheSecondsOfTheSpool) {
  stuck_from_ = kNow;
  is_down_ = true;
  OpenSealing();
  ASSERT_TRUE(Post().ok());
  files.StopAfter(files.operations());
  pipeline.reset();
  Random random(1);
  files.Crash(CrashManner::kKeepNothing, &random);
  clock.Advance(200);
  is_down_ = false;
  OpenSealing();
  EXPECT_TRUE(SealsUpTo(kNow - 1));
  Beats(4);
  EXPECT_EQ(Watermark(), kNow - 1);
  stuck_from_ = kMaxEpoch;
  EXPECT_TRUE(SealsUpTo(kNow + 200));
  EXPECT_TRUE(store.Events().contains(Event(1)));
}

TEST_F(SealerTest, AClockThatIsSetBackTakesTheSealBack) {
  OpenSealing();
  ASSERT_TRUE(Post().ok());
  ASSERT_TRUE(SealsUpTo(kNow));
  const std::uint64_t writer = pipeline->stats().writer;
  stuck_from_ = kNow - 100;
  clock.SetWall(kNow - 100);
  ASSERT_TRUE(Post().ok());
  Beats(4);
  EXPECT_NE(pipeline->stats().writer, writer);
  EXPECT_TRUE(BeatUntil([&] { return LiveWriters() == 1 && Watermark() == kNow - 101; }));
  EXPECT_FALSE(had_no_writer_);
}

TEST_F(SealerTest, LateEventsDoNotKeepTheSealBehind) {
  OpenSealing();
  ASSERT_TRUE(Post().ok());
  ASSERT_TRUE(SealsUpTo(kNow));
  clock.Advance(600);
  EXPECT_TRUE(BeatUntil([&] { return Post(300).ok() && Watermark() >= kNow + 600; }));
}

TEST_F(SealerTest, AfterAKillTheSameWriterGoesOnWithoutAnEvent) {
  OpenSealing();
  ASSERT_TRUE(Post().ok());
  AwaitEmptySpool();
  const std::uint64_t writer = pipeline->stats().writer;
  Kill();
  clock.Advance(10);
  OpenSealing();
  EXPECT_EQ(pipeline->stats().writer, writer);
  while (Watermark() < clock.wall_seconds() - 3) std::this_thread::yield();  // the clock stands
  EXPECT_EQ(Writers(), 1U);
}

TEST_F(SealerTest, AClockThatIsSetBackBetweenTwoProcessesTakesTheSealBack) {
  OpenSealing();
  ASSERT_TRUE(Post().ok());
  ASSERT_TRUE(SealsUpTo(kNow + 20));
  Kill();
  stuck_from_ = kNow + 10;
  clock.SetWall(kNow + 10);
  OpenSealing();
  ASSERT_TRUE(Post().ok());
  EXPECT_TRUE(BeatUntil([&] { return LiveWriters() == 1 && Watermark() == kNow + 9; }));
  EXPECT_FALSE(had_no_writer_);
}

TEST_F(SealerTest, TheNumberedWritersOfAnOldSpoolLeave) {
  const Commit announcement{
      .bucket = "events", .epoch = Epoch(kNow), .dc = "1", .seal = SealOf("7", Epoch(kNow - 50))};
  store.CommitSecond(announcement, [](const Status&) {});
  Bytes old("CRLNSEA1");
  PutFixed(&old, std::uint64_t{7});
  PutFixed(&old, Crc32c(old));
  ASSERT_TRUE(files.MakeDirectory("/spool").ok());
  ASSERT_TRUE(ReplaceFile(&files, "/spool", "SEALS", old).ok());
  OpenSealing();
  ASSERT_TRUE(Post().ok());
  EXPECT_TRUE(SealsUpTo(kNow));
  EXPECT_EQ(LiveWriters(), 1U);
}

TEST_F(SealerTest, AnAgentSendsOnlyTheLeastSealOfItsBuckets) {
  OpenSealing(/*has_one_bucket=*/true);
  ASSERT_TRUE(Post().ok());
  ASSERT_TRUE(Post(0, "", "stuck").ok());
  ASSERT_TRUE(SealsUpTo(kNow - 1));
  clock.Advance(10);
  Beat();
  pipeline.reset();
  EXPECT_EQ(Watermark(), kNow - 1);
  EXPECT_EQ(LiveWriters(), 1U);
}

// More buckets than raises may be under way.
TEST_F(SealerTest, AStuckBucketHoldsOnlyItsOwnSeal) {
  OpenSealing();
  ASSERT_TRUE(Post(0, "", "stuck").ok());
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(Post(0, "", fmt::format("quiet{}", i)).ok());
  ASSERT_TRUE(Post().ok());
  EXPECT_TRUE(SealsUpTo(kNow + 5));
  EXPECT_TRUE(store.Events().contains(Event(2)));
  EXPECT_TRUE(BeatUntil([&] { return Watermark("quiet99") >= kNow + 5; }));
  EXPECT_LT(Watermark("stuck"), kNow);

  stuck_from_ = clock.wall_seconds();
  ASSERT_TRUE(Post().ok());
  EXPECT_TRUE(BeatUntil([&] { return Watermark("quiet0") >= stuck_from_ + 3; }));
  EXPECT_EQ(Watermark(), stuck_from_ - 1);
}

TEST_F(SealerTest, AStopWithAStuckBucketSignsOffInTheOthers) {
  OpenSealing();
  ASSERT_TRUE(Post(0, "", "stuck").ok());
  ASSERT_TRUE(Post().ok());
  ASSERT_TRUE(SealsUpTo(kNow));
  pipeline.reset();
  EXPECT_EQ(LiveWriters(), 0U);
  EXPECT_EQ(LiveWriters("stuck"), 1U);
  OpenSealing();
  Beats(4);
  EXPECT_TRUE(SealsUpTo(clock.wall_seconds()));
  EXPECT_TRUE(BeatUntil([&] { return LiveWriters("stuck") == 1; }));
  EXPECT_LT(Watermark("stuck"), kNow);
}

}  // namespace
}  // namespace carillon
