#include "feed/jobs/job_run.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/model/system_buckets.h"
#include "feed/jobs/job_floor.h"
#include "tests/effort.h"
#include "tests/unit/feed/jobs/shared_bucket.h"

namespace carillon {
namespace {

class JobRunTest : public testing::Test, protected JobHost {
 protected:
  JobRunTest() {
    store_.buckets[kJobsBucket] = {.ttl_seconds = 0, .max_chunk_bytes = kJobsMaxChunkBytes};
    EXPECT_TRUE(MarkJobsBucket(&store_).ok());
    for (std::uint64_t second = 100; second < 106; ++second) Write(second);
  }

  BucketStore* store() override { return &store_; }
  std::uint64_t StateVersion() const override { return state_version_; }
  Status ForgetBucket(const std::string& name) override {
    store_.buckets.erase(name);
    return OkStatus();
  }
  void RunAll(std::size_t count, const std::function<void(std::size_t)>& task) override {
    for (std::size_t i = 0; i < count; ++i) task(i);
  }
  void Pause(Duration time) override { store_.now_seconds += time > Duration() ? 1 : 0; }
  StatusOr<std::set<Epoch>> Search(const ChunkSearch& search) override {
    return search_ ? search_(search) : JobHost::Search(search);
  }

  void Write(std::uint64_t second) {
    const ChunkKey key{Epoch(second), "1", "c", "WEB", "", ++writers_ << 32};
    EXPECT_TRUE(StoreLine(&store_, "events", key, "{\"v\":1}\n{\"v\":2}\n").ok());
  }
  std::uint64_t StoredEvents() {
    std::uint64_t events = 0;
    for (const ChunkInfo& chunk :
         ListChunks(&store_, "events", kEveryEpoch, {}).value_or(std::vector<ChunkInfo>())) {
      events += chunk.events;
    }
    return events;
  }
  Job Store(Job::Kind kind, std::optional<std::string> where = {}) {
    Job job{.name = MakeJobName(store_.now_seconds, ++writers_),
            .kind = kind,
            .request = {.bucket = "events", .range = kEveryEpoch, .where = std::move(where)},
            .state_version = 1};
    EXPECT_TRUE(StoreNewJob(&store_, &job).ok());
    return job;
  }
  Job Finish(const Job& job) {
    JobRun run(this, job);
    for (int steps = 0; !run.Step().value_or(false) && steps < 100; ++steps) {
    }
    return run.job();
  }
  void Close() { store_.buckets["events"].max_chunk_bytes = 0; }

  SharedBuckets store_;
  std::uint64_t state_version_ = 1;
  std::uint64_t writers_ = 0;
  SearchChunks search_;
};

// All seconds have a match, so those that the search leaves out show what was not read.
TEST_F(JobRunTest, ReadsOnlyTheSecondsThatTheSearchHasFound) {
  for (std::uint64_t second = 106; second < 400; ++second) Write(second);
  store_.page_seconds = 200;
  std::size_t searched = 0;
  search_ = [&](const ChunkSearch& search) {
    searched += search.chunks.size();
    std::set<Epoch> seconds;
    for (const ChunkInfo& chunk : search.chunks) {
      if (chunk.key.epoch.value() % 3 == 0) seconds.insert(chunk.key.epoch);
    }
    return seconds;
  };
  EXPECT_EQ(Finish(Store(Job::Kind::kDeleteEvents, "v = 1")).deleted.events, 100u);
  EXPECT_EQ(searched, 300u);

  search_ = [](const ChunkSearch&) { return Unavailable("a node is down"); };
  EXPECT_EQ(Finish(Store(Job::Kind::kDeleteEvents, "v = 1")).deleted.events, 200u);
  EXPECT_EQ(StoredEvents(), 300u);
}

TEST_F(JobRunTest, AnotherNodeFinishesAJobWhicheverCallItsNodeDiesAt) {
  store_.page_seconds = 2;
  const int stride = static_cast<int>(SweepStride());
  for (int dies_at = 1, calls = 1; dies_at <= calls; dies_at += stride) {
    for (std::uint64_t second = 100; second < 106 && dies_at > 1; ++second) Write(second);
    const Job job = Store(Job::Kind::kDeleteEvents, "v = 1");
    calls = 0;
    store_.between = [&] { return ++calls >= dies_at ? Unavailable("dead") : OkStatus(); };
    JobRun run(this, job);
    while (!run.Step().value_or(true)) store_.now_seconds += 5;
    store_.between = [] { return OkStatus(); };
    calls += calls >= dies_at ? stride : 0;
    for (const Job& left : JobScan(&store_).Next().value_or(std::vector<Job>())) Finish(left);
    ASSERT_EQ(ReadJob(&store_, job.name)->state, Job::State::kDone) << dies_at;
    ASSERT_EQ(StoredEvents(), 6u) << dies_at;
    Finish({.request = {.bucket = "events", .range = kEveryEpoch}});
    store_.now_seconds += kFinishedJobSeconds + 1;
  }
}

TEST_F(JobRunTest, ANodeThatWasPausedDoesNotDeleteLaterEvents) {
  const Job job = Store(Job::Kind::kDeleteEvents);
  JobRun paused(this, job);
  EXPECT_EQ(Finish(job).deleted.events, 12u);
  Write(100);
  store_.now_seconds += 10;
  EXPECT_EQ(paused.Step().status().code(), StatusCode::kCancelled);
  EXPECT_EQ(StoredEvents(), 2u);
}

TEST_F(JobRunTest, EndsOnAFullDiskAndIsNotRepeated) {
  const Job job = Store(Job::Kind::kDeleteEvents);
  store_.is_full = true;
  EXPECT_EQ(Finish(job).state, Job::State::kDone);
  EXPECT_EQ(StoredEvents(), 0u);
  EXPECT_TRUE(JobScan(&store_).Next()->empty());
}

TEST_F(JobRunTest, StoresWhyItFailed) {
  const Job job = Store(Job::Kind::kDeleteEvents, "v = 1");
  store_.buckets["events"].max_chunk_bytes = 5;
  Finish(job);
  const Job stored = *ReadJob(&store_, job.name);
  EXPECT_EQ(stored.state, Job::State::kFailed);
  EXPECT_EQ(stored.error.code(), StatusCode::kFailedPrecondition);
  EXPECT_EQ(stored.request.where, "v = 1");
}

TEST_F(JobRunTest, RemovesABucketOnlyWhenItIsEmptyAndNoDeletionIsLeft) {
  const Job deletion = Store(Job::Kind::kDeleteEvents);
  Close();
  const Job removal = Store(Job::Kind::kRemoveBucket);
  EXPECT_THAT(ToString(Finish(removal).error), testing::HasSubstr(deletion.name));
  EXPECT_EQ(Finish(deletion).state, Job::State::kFailed);
  EXPECT_EQ(Finish(*ReadJob(&store_, removal.name)).state, Job::State::kDone);
  EXPECT_FALSE(store_.buckets.contains("events"));
  EXPECT_EQ(StoredEvents(), 0u);
}

TEST_F(JobRunTest, ARemovalLeavesANewBucketOfTheSameNameAlone) {
  const Job removal = Store(Job::Kind::kRemoveBucket);
  state_version_ = 0;  // the bucket may be closed, for all that this node knows
  EXPECT_EQ(Finish(removal).state, Job::State::kRunning);
  state_version_ = 2;
  EXPECT_EQ(Finish(*ReadJob(&store_, removal.name)).state, Job::State::kDone);
  EXPECT_EQ(StoredEvents(), 12u);
}

TEST_F(JobRunTest, AScanFindsOldJobsThatBecomeOursAndRemovesFinishedOnes) {
  const Job job = Store(Job::Kind::kDeleteEvents);
  JobScan scan(&store_);
  store_.is_owner = false;
  store_.now_seconds += 2000;
  EXPECT_TRUE(scan.Next()->empty());
  EXPECT_TRUE(scan.has_unfinished());
  store_.is_owner = true;
  ASSERT_EQ(scan.Next()->size(), 1u);
  Finish(job);
  EXPECT_TRUE(scan.Next()->empty());
  EXPECT_FALSE(scan.has_unfinished());
  EXPECT_EQ(ReadJobs(&store_)->size(), 1u);
  store_.now_seconds += kFinishedJobSeconds + 1;
  EXPECT_TRUE(scan.Next()->empty());
  EXPECT_TRUE(ReadJobs(&store_)->empty());
}

TEST_F(JobRunTest, ADeletionStaysWhileItsRangeHasALossOrACollectorHasDeadLetters) {
  EXPECT_FALSE(Finish(Store(Job::Kind::kDeleteEvents, "v = 1")).met_loss);
  store_.losses = {{.seconds = EpochsFrom(0, 200)}};
  Finish(Store(Job::Kind::kDeleteEvents, "v = 2"));
  store_.now_seconds += kFinishedJobSeconds + 1;
  EXPECT_TRUE(JobScan(&store_).Next()->empty());
  const std::vector<Job> jobs = ReadJobs(&store_).value();
  ASSERT_EQ(jobs.size(), 2u);
  EXPECT_EQ(std::ranges::count(jobs, true, &Job::met_loss), 1);
  store_.losses.front().is_closed = true;
  EXPECT_TRUE(JobScan(&store_).Next()->empty());
  store_.losses.clear();
  EXPECT_TRUE(JobScan(&store_).Next(/*has_dead_letters=*/true)->empty());
  EXPECT_EQ(ReadJobs(&store_)->size(), 2u);
  EXPECT_TRUE(JobScan(&store_).Next()->empty());
  EXPECT_TRUE(ReadJobs(&store_)->empty());
}

// As after a disk was restored from a copy, when all other disks have forgotten the removals.
TEST_F(JobRunTest, AnOldVersionOfARemovedJobNeverRunsButAnOlderJobStillDoes) {
  const Job stalled = Store(Job::Kind::kRemoveBucket);
  store_.now_seconds += 10;
  const Job job = Store(Job::Kind::kDeleteEvents);
  Finish(job);
  const auto names_to_run = [&] {
    std::vector<std::string> names;
    const std::vector<Job> jobs = JobScan(&store_).Next().value();
    for (const Job& one : jobs) names.push_back(one.name);
    return names;
  };
  for (std::uint64_t number = 10; number < 13; ++number) {
    store_.now_seconds += kFinishedJobSeconds + 1;
    Finish(Store(Job::Kind::kDeleteEvents));  // its removal moves the floor in the next round
    EXPECT_THAT(names_to_run(), testing::ElementsAre(stalled.name));
    ChunkKey returned = job.versions.back();
    returned.number = number;
    ASSERT_EQ(StoreLine(&store_, kJobsBucket, returned, EncodeJob(job)), OkStatus());
    EXPECT_EQ(ReadJob(&store_, job.name).status().code(), StatusCode::kNotFound);
    EXPECT_THAT(names_to_run(), testing::ElementsAre(stalled.name));
    EXPECT_THAT(ListChunks(&store_, kJobsBucket, kEveryEpoch, {.subtype = job.name}).value(),
                testing::IsEmpty());
  }
}

TEST_F(JobRunTest, AScanMakesNoCallWithoutTheBucket) {
  store_.buckets.erase(kJobsBucket);
  store_.between = [] { return Internal("a call"); };
  EXPECT_TRUE(JobScan(&store_).Next().ok());
}

TEST_F(JobRunTest, OnlyAnOldDeletionTakesTheTypesWithTheSameFormerName) {
  for (const char* type : {"caf__", "xn--caf-dma", "xn--caf-8la"}) {
    const ChunkKey key{Epoch(100), "1", "c", type, "", ++writers_ << 32};
    ASSERT_EQ(StoreLine(&store_, "events", key, "{}\n"), OkStatus());
  }
  for (const bool is_old : {false, true}) {
    Job job = Store(Job::Kind::kDeleteEvents);
    job.request.filter.type = "caf__";
    job.request.version = is_old ? 0 : kDeletionVersion;
    job.request = DecodeJob(EncodeJob(job)).value().request;
    EXPECT_EQ(Finish(job).deleted.events, is_old ? 2U : 1U);
  }
  EXPECT_EQ(StoredEvents(), 12U);
}

TEST_F(JobRunTest, OnlyAnOldDeletionTakesAQuotedNumberForAString) {
  struct Case {
    const char* where;
    std::uint64_t today;
    std::uint64_t old;
  };
  for (const Case& one : {Case{"id = 7", 2, 1}, Case{"id <> 7", 1, 2}, Case{"id < 8", 2, 1},
                          Case{"id IN (1, 2, 3, 4, 5, 6, 7, 8, 9)", 2, 1}, Case{"id + 1 = 8", 2, 1},
                          Case{"greatest(id, 1) = 7", 2, 1}, Case{"7 = ANY(ids)", 1, 0}}) {
    for (const bool is_old : {false, true}) {
      search_ = {};
      Finish(Store(Job::Kind::kDeleteEvents));
      const ChunkKey key{Epoch(100), "1", "c", "WEB", "", ++writers_ << 32};
      const char* const events = "{\"id\":7}\n{\"id\":\"7\",\"ids\":[\"7\"]}\n{\"id\":\"x\"}\n";
      ASSERT_EQ(StoreLine(&store_, "events", key, events), OkStatus());
      // A search by today's rules may find nothing for an old deletion.
      if (is_old) search_ = [](const ChunkSearch&) { return std::set<Epoch>(); };
      Job job = Store(Job::Kind::kDeleteEvents, one.where);
      job.request.version = is_old ? 0 : kDeletionVersion;
      job.request = DecodeJob(EncodeJob(job)).value().request;
      EXPECT_EQ(Finish(job).deleted.events, is_old ? one.old : one.today) << one.where;
    }
  }
}

TEST_F(JobRunTest, ADeletionWithARuleOfVersion4FailsAndDeletesNothing) {
  Job job = Store(Job::Kind::kDeleteEvents, "v::jsonb IS NOT NULL");
  job.request.version = 0;
  std::string line = EncodeJob(job);
  EXPECT_EQ(CheckKeepsMeaning(DecodeJob(line).value().request, job.name), OkStatus());
  const std::string mark = R"(\n/* needs Carillon 0.5.0)";
  ASSERT_THAT(line, testing::HasSubstr(mark));
  job.request = DecodeJob(line.erase(line.find(mark), mark.size())).value().request;
  EXPECT_EQ(Finish(job).state, Job::State::kFailed);
  EXPECT_EQ(StoredEvents(), 12U);
  const Job stored = ReadJob(&store_, job.name).value();
  EXPECT_THAT(Message(stored.error), testing::HasSubstr(RepeatCommentOf(job.name)));
  EXPECT_EQ(CheckKeepsMeaning(stored.request, job.name), stored.error);

  // In a new deletion, the comment of the stored condition means nothing.
  EXPECT_EQ(Finish(Store(Job::Kind::kDeleteEvents, stored.request.where)).deleted.events, 12U);
}

}  // namespace
}  // namespace carillon
