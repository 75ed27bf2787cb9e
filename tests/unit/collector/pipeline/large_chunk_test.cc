// Chunks that are larger than their bucket allows when they are sent.
#include <atomic>
#include <chrono>
#include <future>
#include <map>

#include "base/random.h"
#include "tests/unit/collector/pipeline/pipeline_fixture.h"

namespace carillon {
namespace {

class LargeChunkTest : public PipelineTest {
 protected:
  static constexpr std::size_t kLimitBytes = 300;

  LargeChunkTest() {
    Random random(1);
    for (int i = 0; i < 100; ++i) {
      const std::string event = fmt::format(R"({{"n":{},"pad":"{:x}"}})", i, random.Next());
      lines_ += event + '\n';
      each_once_[event] = 1;
    }
  }

  Status OpenWithLimit(const std::string& directory = "/spool") {
    PipelineOptions with = options();
    with.directory = directory;
    with.max_chunk_bytes_of = [this](std::string_view) { return store.max_chunk_bytes.load(); };
    return OpenWith(with);
  }

  std::future<Status> SendChunk(AckLevel level = AckLevel::kLocal) {
    const Bytes value = EncodeChunkValue(lines_);
    PackedChunk chunk{.tenant = "acme", .bucket = "events", .value = SharedBytes(Bytes(value))};
    chunk.ack = {.level = level, .timeout = std::chrono::hours(1000)};
    chunk.info = {.key = {.epoch = Epoch(kNow), .dc = "1", .cell = "a", .type = "WEB", .number = 7},
                  .events = each_once_.size(),
                  .raw_bytes = lines_.size(),
                  .value_bytes = static_cast<std::uint32_t>(value.size()),
                  .value_crc = Crc32c(value)};
    const auto answer = std::make_shared<std::promise<Status>>();
    pipeline->KeepChunk(chunk, [this, answer](const Status& status) {
      committed_at_answer_ = store.committed_events();
      answer->set_value(status);
    });
    return answer->get_future();
  }

  Status DrainAll() {
    Status status = DeadlineExceeded("not begun");
    for (int i = 0; i < 100'000 && status.code() == StatusCode::kDeadlineExceeded; ++i) {
      status = pipeline->Drain(std::chrono::milliseconds(5));
      clock.Advance(1);
    }
    return status;
  }

  Bytes lines_;
  std::map<std::string, int> each_once_;
  std::atomic<std::uint64_t> committed_at_answer_{0};
};

TEST_F(LargeChunkTest, IsAcknowledgedAsStoredWhenAllItsPartsAre) {
  store.max_chunk_bytes = kLimitBytes;
  ASSERT_TRUE(OpenWithLimit().ok());
  std::future<Status> answer = SendChunk(AckLevel::kStored);
  ASSERT_TRUE(DrainAll().ok());
  EXPECT_TRUE(answer.get().ok());
  EXPECT_EQ(committed_at_answer_, each_once_.size());
  EXPECT_EQ(store.Events(), each_once_);
  EXPECT_GT(store.committed().size(), 2U);
  EXPECT_EQ(pipeline->stats().dead_letters, 0U);
}

TEST_F(LargeChunkTest, IsStoredOnceThroughCollectorsThatSeeDifferentLimits) {
  for (const std::size_t limit_bytes :
       {2 * kLimitBytes, 2 * kLimitBytes, kLimitBytes, kLimitBytes / 2}) {
    store.max_chunk_bytes = limit_bytes;
    pipeline.reset();
    ASSERT_TRUE(OpenWithLimit(fmt::format("/spool{}", store.commits())).ok());
    ASSERT_TRUE(SendChunk().get().ok());
    ASSERT_TRUE(DrainAll().ok());
    EXPECT_EQ(store.Events(), each_once_);
  }
}

TEST_F(LargeChunkTest, IsNotCutIfItWasStoredBeforeTheLimitFell) {
  store.After([this, is_first = true]() mutable {
    store.max_chunk_bytes = kLimitBytes;
    return std::exchange(is_first, false) ? Unavailable("the answer is lost") : OkStatus();
  });
  ASSERT_TRUE(OpenWithLimit().ok());
  ASSERT_TRUE(SendChunk().get().ok());
  ASSERT_TRUE(DrainAll().ok());
  EXPECT_EQ(store.Events(), each_once_);
  EXPECT_EQ(store.committed().size(), 1U);
}

TEST_F(LargeChunkTest, StaysCutAfterACrashAndARaiseOfTheLimit) {
  store.max_chunk_bytes = kLimitBytes;
  std::promise<void> has_part;
  store.BeforePut([&, puts = 0](const std::string&, const ChunkKey& key) mutable {
    if (key.number == 7) return OkStatus();
    if (++puts == 1) has_part.set_value();
    return Unavailable("down");
  });
  ASSERT_TRUE(OpenWithLimit().ok());
  ASSERT_TRUE(SendChunk().get().ok());
  has_part.get_future().wait();
  pipeline.reset();
  Random random(1);
  files.Crash(CrashManner::kKeepNothing, &random);
  store.BeforePut(nullptr);
  store.max_chunk_bytes = 512'000;
  ASSERT_TRUE(OpenWithLimit().ok());
  ASSERT_TRUE(DrainAll().ok());
  EXPECT_EQ(store.Events(), each_once_);
  EXPECT_EQ(store.committed().size(), 2U);
}

TEST_F(LargeChunkTest, LeavesOnlyAnEventThatFitsNoChunkAsADeadLetter) {
  Random random(2);
  std::string pad;
  while (pad.size() < 4 * kLimitBytes) pad += fmt::format("{:x}", random.Next());
  const std::string large = fmt::format(R"({{"pad":"{}"}})", pad);
  lines_ += large + '\n';
  each_once_[large] = 1;
  store.max_chunk_bytes = kLimitBytes;
  ASSERT_TRUE(OpenWithLimit().ok());
  std::future<Status> answer = SendChunk(AckLevel::kStored);
  ASSERT_TRUE(DrainAll().ok());
  EXPECT_THAT(answer.get(), HasCode(StatusCode::kAborted));
  each_once_.erase(large);
  EXPECT_EQ(store.Events(), each_once_);
  EXPECT_EQ(pipeline->stats().dead_letter_events, 1U);
}

}  // namespace
}  // namespace carillon
