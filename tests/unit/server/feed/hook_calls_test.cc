#include "server/feed/hook_calls.h"

#include <condition_variable>
#include <future>
#include <map>
#include <mutex>

#include <gmock/gmock.h>

#include "base/chunk/chunk_codec.h"
#include "tests/unit/feed/jobs/shared_bucket.h"

namespace carillon {
namespace {

// Each chunk has one event. Any thread may read chunks.
class BucketsOfHook final : public SharedBuckets {
 public:
  std::unique_ptr<ValueStream> GetChunks(const std::string& /*bucket*/,
                                         const std::vector<ChunkInfo>& /*chunks*/) override {
    struct SameValues final : ValueStream {
      StatusOr<SharedBytes> Next() override { return SharedBytes(EncodeChunkValue("{}\n")); }
    };
    return std::make_unique<SameValues>();
  }
};

// The programs of all hooks respond with `response_`, but that of `slow` only after Release.
class HookCallsTest : public testing::Test {
 protected:
  static constexpr std::size_t kMemory = 8000;
  static constexpr std::size_t kChunkBytes = 1500;  // two fit into the half of one hook
  static constexpr std::size_t kChunks = 8;

  void TearDown() override { Release(); }

  // Starts a call for each of kChunks chunks.
  std::future<ShareReply> Start(const std::string& hook) {
    ShareRequest request;
    request.hook.name = hook;
    request.hook.url = "http://127.0.0.1:1/";
    request.hook.events = true;
    request.hook.parallel = kChunks;
    request.node = "node1";
    for (std::uint64_t number = 0; number < kChunks; ++number) {
      request.chunks.push_back(
          {.key = {Epoch(), "1", "cell0", "web", "", number}, .raw_bytes = kChunkBytes});
    }
    const auto reply = std::make_shared<std::promise<ShareReply>>();
    calls_.Start(Encode(request), {}, [reply](const StatusOr<Bytes>& encoded) {
      reply->set_value(DecodeShareReply(encoded.value(), kChunks).value());
    });
    return reply->get_future();
  }

  HookAnswer Respond(const Hook& hook) {
    std::unique_lock lock(mutex_);
    ++calls_of_[hook.name];
    changed_.notify_all();
    changed_.wait(lock, [&] { return is_released_ || hook.name != "slow"; });
    return {.body = response_};
  }
  // Waits for the least number of calls, and returns their number.
  std::size_t AwaitCalls(const std::string& hook, std::size_t least) {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [&] { return calls_of_[hook] >= least; });
    return calls_of_[hook];
  }
  void Release() {
    const std::lock_guard lock(mutex_);
    is_released_ = true;
    changed_.notify_all();
  }

  std::mutex mutex_;
  std::condition_variable changed_;
  std::map<std::string, std::size_t> calls_of_;
  bool is_released_ = false;
  Bytes response_;

  const std::shared_ptr<Budget> memory_ = std::make_shared<Budget>(
      Budget::Options{.limit = kMemory, .refusal = ResourceExhausted("no memory for hooks")});
  BucketsOfHook store_;
  Scheduler scheduler_;
  HookCalls calls_{&store_, &scheduler_,
                   [this](const Hook& hook, std::string_view, ByteSpan) { return Respond(hook); },
                   memory_};
};

TEST_F(HookCallsTest, ASlowProgramHoldsHalfOfTheMemoryAndDelaysNoOtherHook) {
  std::future<ShareReply> slow = Start("slow");
  AwaitCalls("slow", 2);
  EXPECT_THAT(Start("quick").get().undone, testing::IsEmpty());
  EXPECT_EQ(AwaitCalls("slow", 2), 2U);
  EXPECT_EQ(memory_->used(), 2 * kChunkBytes);

  Release();
  EXPECT_THAT(slow.get().undone, testing::IsEmpty());
  EXPECT_EQ(AwaitCalls("slow", kChunks), kChunks);
  calls_.Stop();
  EXPECT_EQ(memory_->used(), 0U);
}

TEST_F(HookCallsTest, ResponsesThatDoNotFitLeaveTheirChunksToBeTriedAgain) {
  response_ = Bytes(kMemory / 2, '\n');
  Lease queries(memory_);
  ASSERT_EQ(queries.Resize(kMemory / 2 + 1), OkStatus());
  const ShareReply reply = Start("quick").get();
  EXPECT_EQ(reply.undone.size(), kChunks);
  EXPECT_EQ(reply.events, "");
  EXPECT_EQ(reply.failure.trouble, "no memory for hooks");
  EXPECT_FALSE(reply.blames_program);
}

}  // namespace
}  // namespace carillon
