#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/chunk/chunk_codec.h"
#include "base/chunk/dictionary_trainer.h"
#include "feed/documents.h"
#include "feed/jobs/job_run.h"
#include "tests/unit/feed/jobs/shared_bucket.h"

namespace carillon {
namespace {

using testing::HasSubstr;

// A deletion's dictionaries and uncommitted chunks.
class DeletionCopiesTest : public testing::Test, protected JobHost {
 protected:
  DeletionCopiesTest() { store_.buckets[kDictionaryBucket] = {.ttl_seconds = 0}; }

  BucketStore* store() override { return &store_; }
  std::uint64_t StateVersion() const override { return 1; }
  Status ForgetBucket(const std::string&) override { return OkStatus(); }
  void RunAll(std::size_t count, const std::function<void(std::size_t)>& task) override {
    for (std::size_t i = 0; i < count; ++i) task(i);
  }
  void Pause(Duration time) override {
    store_.now_seconds +=
        static_cast<std::uint64_t>(std::chrono::ceil<std::chrono::seconds>(time).count());
    during_pause_();
  }
  StatusOr<std::set<ChunkKey>> ListStored(const std::string& bucket, std::uint64_t,
                                          WantsChunk wants) override {
    std::set<ChunkKey> keys = store_.StoredKeys(bucket);
    std::erase_if(keys, std::not_fn(wants));
    return keys;
  }
  std::vector<std::string> AbsentCollectors() override { return absent_; }

  static ChunkKey KeyAt(std::uint64_t second) { return {Epoch(second), "1", "c", "WEB", "", 1}; }
  // User 7 has a third of the events. Each other user has one, with 7 as its `ms`.
  static Bytes LinesAt(std::uint64_t second) {
    Bytes lines;
    for (const std::uint64_t user : {std::uint64_t{7}, 2 * second, 2 * second + 1}) {
      lines +=
          fmt::format(R"({{"user":{},"agent":"Mozilla/5.0 Linux x86_64 Gecko Firefox","ms":7}})",
                      user) +
          "\n";
    }
    return lines;
  }
  Status CommitValue(const std::string& bucket, const ChunkKey& key, const Bytes& value) {
    RETURN_IF_ERROR(store_.PutChunk(bucket, key, value));
    const ChunkInfo info{key, 3, value.size(), static_cast<std::uint32_t>(value.size()),
                         Crc32c(value)};
    return store_.CommitSecond(
        {.bucket = bucket, .epoch = key.epoch, .dc = key.dc, .chunks = {info}});
  }
  // 20 seconds of events, compressed with a dictionary that is trained on them and on later ones.
  void WriteWithDictionary() {
    DictionaryTrainer trainer;
    for (std::uint64_t second = 100; !trainer.IsReady(); ++second) trainer.Add(LinesAt(second));
    const Bytes bytes = trainer.Train().value();
    const auto dictionary = Dictionary::Load(bytes).value();
    dictionary_ = DictionaryKeyOf(KeyAt(0), "events", dictionary->id());
    ASSERT_THAT(bytes, HasSubstr(R"("user":7,)"));
    ASSERT_TRUE(CommitValue(kDictionaryBucket, dictionary_, bytes).ok());
    for (std::uint64_t second = 100; second < 120; ++second) {
      const Bytes value = EncodeChunkValue(LinesAt(second), dictionary.get());
      ASSERT_TRUE(CommitValue("events", KeyAt(second), value).ok());
    }
  }
  bool HasDictionary() { return store_.Get(kDictionaryBucket, dictionary_).ok(); }
  std::size_t ReadableEvents() {
    std::size_t events = 0;
    ChunkOpener opener(&store_);
    for (const ChunkInfo& chunk : ListChunks(&store_, "events", kEveryEpoch, {}).value()) {
      const Bytes lines =
          opener.Open("events", chunk.key, store_.Get("events", chunk.key)->view()).value();
      events += static_cast<std::size_t>(std::ranges::count(lines, '\n'));
    }
    return events;
  }

  JobRun Start(std::optional<std::string> where, const EpochRange& range = kEveryEpoch) {
    return {this,
            {.request = {.bucket = "events", .range = range, .where = std::move(where)}},
            /*is_new=*/true};
  }
  // False: the job is still running after many steps.
  static bool Finishes(JobRun* run) {
    for (int steps = 0; steps < 200; ++steps) {
      if (run->Step().value_or(false)) return run->job().state == Job::State::kDone;
    }
    return false;
  }

  SharedBuckets store_;
  ChunkKey dictionary_;
  std::vector<std::string> absent_;
  std::function<void()> during_pause_ = [] {};
};

TEST_F(DeletionCopiesTest, KeepsADictionaryThatShowsNoDeletedValue) {
  WriteWithDictionary();
  JobRun rare = Start("\"user\" = 200");
  ASSERT_TRUE(Finishes(&rare));
  JobRun range = Start({}, EpochsFrom(100, 110));
  ASSERT_TRUE(Finishes(&range));
  EXPECT_TRUE(HasDictionary());
  EXPECT_TRUE(store_.Get("events", KeyAt(119)).ok());
}

TEST_F(DeletionCopiesTest, RemovesADictionaryWithAValueThatOtherFieldsHaveToo) {
  WriteWithDictionary();
  ASSERT_TRUE(CommitValue("events", KeyAt(120), EncodeChunkValue("{\"user\":1}\n")).ok());
  JobRun run = Start("\"user\" = 7");
  ASSERT_TRUE(Finishes(&run));
  EXPECT_FALSE(HasDictionary());
  EXPECT_EQ(ReadableEvents(), 41u);
}

TEST_F(DeletionCopiesTest, RemovesADictionaryOnlyWhenNoWriterHasAChunkThatNeedsIt) {
  WriteWithDictionary();
  store_.watermarks = {{"1", Epoch(store_.now_seconds)}};
  absent_ = {"edge1"};
  JobRun run = Start("\"user\" = 7");
  EXPECT_FALSE(Finishes(&run));
  EXPECT_THAT(std::string(Message(run.job().error)), HasSubstr("collector forget edge1"));
  absent_.clear();
  EXPECT_FALSE(Finishes(&run));
  EXPECT_TRUE(run.job().error.ok());
  EXPECT_THAT(DecodeJob(EncodeJob(run.job()))->waits_for, HasSubstr("the writers of dc 1"));
  EXPECT_TRUE(HasDictionary());
  store_.watermarks = {{"1", Epoch(store_.now_seconds)}};
  EXPECT_TRUE(Finishes(&run));
  EXPECT_FALSE(HasDictionary());
}

TEST_F(DeletionCopiesTest, GivesARunningLoadTimeToDropTheDictionary) {
  WriteWithDictionary();
  std::uint64_t second = 200;
  during_pause_ = [&] {
    EXPECT_TRUE(CommitValue("events", KeyAt(++second), EncodeChunkValue("{}\n")).ok());
  };
  const std::uint64_t began = store_.now_seconds;
  JobRun run = Start("\"user\" = 7");
  ASSERT_TRUE(Finishes(&run));
  EXPECT_GE(store_.now_seconds, began + kWriterGraceSeconds);
}

TEST_F(DeletionCopiesTest, SparesAnUncommittedChunkThatItsWriterMayStillCommit) {
  const Bytes value = EncodeChunkValue(LinesAt(100));
  for (const std::uint64_t second : {100, 101}) {
    ASSERT_TRUE(store_.PutChunk("events", KeyAt(second), value).ok());
  }
  absent_ = {"edge1"};
  JobRun run = Start("\"user\" = 7");
  EXPECT_FALSE(Finishes(&run));
  ASSERT_TRUE(CommitValue("events", KeyAt(100), value).ok());
  absent_.clear();
  EXPECT_TRUE(Finishes(&run));
  EXPECT_EQ(store_.StoredKeys("events"), std::set{KeyAt(100)});
}

}  // namespace
}  // namespace carillon
