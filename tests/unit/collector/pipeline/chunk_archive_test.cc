#include "collector/pipeline/chunk_archive.h"

#include <atomic>
#include <map>
#include <mutex>

#include "collector/pipeline/spool_format.h"
#include "tests/unit/collector/pipeline/pipeline_fixture.h"

namespace carillon {
namespace {

using std::chrono_literals::operator""ms;
using ::testing::SizeIs;

// Keeps the keys of chunks, unless it fails.
class RecordingArchive final : public ChunkArchive {
 public:
  Status Keep(std::span<const SharedBytes> records) override {
    const std::lock_guard lock(mutex_);
    if (fails_) return Unavailable("the disk is full");
    for (const SharedBytes& record : records) {
      ++keys_[ToString(DecodeOutboxRecord(record.view())->chunk.info.key)];
    }
    return OkStatus();
  }
  bool broken() const override { return false; }
  std::uint64_t bytes() const override { return bytes_; }

  void Fail(bool fails) {
    const std::lock_guard lock(mutex_);
    fails_ = fails;
  }
  std::map<std::string, int> keys() const {
    const std::lock_guard lock(mutex_);
    return keys_;
  }
  std::atomic<std::uint64_t> bytes_{0};

 private:
  mutable std::mutex mutex_;
  bool fails_ = false;
  std::map<std::string, int> keys_;
};

class ChunkArchiveTest : public PipelineTest {
 protected:
  Status OpenWithArchive() {
    PipelineOptions with = options();
    with.archive = &archive_;
    return OpenWith(with);
  }
  RecordingArchive archive_;
};

TEST_F(ChunkArchiveTest, HasEachChunkBeforeTheOutboxForgetsIt) {
  ASSERT_TRUE(OpenWithArchive().ok());
  archive_.Fail(true);
  ASSERT_TRUE(Keep("acme", {Event(1), Event(2)}).ok());
  for (int i = 0; i < 500 && (i == 0 || store.Events().size() < 2); ++i) {
    EXPECT_EQ(pipeline->Drain(20ms).code(), StatusCode::kDeadlineExceeded);
  }
  EXPECT_THAT(store.Events(), SizeIs(2));  // the store does not wait for it
  pipeline.reset();

  archive_.Fail(false);
  ASSERT_TRUE(OpenWithArchive().ok());
  while (!pipeline->Drain(5ms).ok()) clock.Advance(1);
  EXPECT_THAT(archive_.keys(), SizeIs(1));
  pipeline.reset();
  ASSERT_TRUE(OpenWithArchive().ok());
  ASSERT_TRUE(pipeline->Drain(1000ms).ok());
  EXPECT_EQ(archive_.keys().begin()->second, 1);
}

TEST_F(ChunkArchiveTest, CountsAsPartOfTheSpool) {
  ASSERT_TRUE(OpenWithArchive().ok());
  archive_.bytes_ = kMinSpoolBytes;
  EXPECT_THAT(Keep("acme", {Event(1)}), HasCode(StatusCode::kResourceExhausted));
  archive_.bytes_ = 0;
  EXPECT_THAT(Keep("acme", {Event(1)}), HasCode(StatusCode::kOk));
}

}  // namespace
}  // namespace carillon
