#include "server/feed/hook_sink.h"

#include <gtest/gtest.h>

#include "tests/unit/feed/jobs/shared_bucket.h"

namespace carillon {
namespace {

// Its pages obey the filter's limit, for seconds of one chunk.
class CountingBuckets final : public SharedBuckets {
 public:
  std::size_t listed_seconds = 0;  // of the bucket `events`

  StatusOr<ChangesAnswer> ListChanges(const ChangeCursor& /*cursor*/) override {
    return ChangesAnswer();
  }

 protected:
  StatusOr<SecondsAnswer> ListPage(const std::string& bucket, const EpochRange& range,
                                   const ListFilter& filter) override {
    page_seconds = filter.max_chunks == 0 ? 10'000 : filter.max_chunks;
    SecondsAnswer page = List(bucket, range, filter);
    if (bucket == "events") listed_seconds += page.seconds.size();
    return page;
  }
};

// The seconds that a hook lists for its first 20 calls, each of which fills a turn.
std::size_t ListedBehind(std::uint64_t backlog) {
  constexpr std::uint64_t kFirst = 900'000;
  CountingBuckets store;
  store.buckets[kHooksBucket] = {.ttl_seconds = 0};
  for (std::uint64_t epoch = kFirst; epoch < kFirst + backlog; ++epoch) {
    EXPECT_EQ(StoreLine(&store, "events", {Epoch(epoch), "1", "cell0", "web", "", 1}, "{}\n", {}),
              OkStatus());
  }
  store.watermarks = {{"1", Epoch(store.now_seconds)}};
  SharedFeed feed(&store);
  int calls = 0;
  const HookPost post = [&](const Hook&, std::string_view, ByteSpan) {
    ++calls;
    ++store.now_seconds;
    return HookAnswer();
  };
  Hook hook;
  hook.name = "billing";
  hook.since = kFirst;
  HookSink sink(&store, &feed, hook, post, HookPeers());
  EXPECT_EQ(sink.Load(Checkpoint()).status(), OkStatus());
  EpochSet pending;
  pending.Add(EpochsFrom(kFirst, kFirst + backlog));
  store.listed_seconds = 0;
  for (int turn = 0; turn < 100 && calls < 20; ++turn) {
    const Sink::Turn next{.pending = &pending, .known_until = store.now_seconds, .trouble = {}};
    EXPECT_EQ(sink.Follow(next).status(), OkStatus());
  }
  EXPECT_EQ(calls, 20);
  return store.listed_seconds;
}

TEST(HookSinkTest, ListsNoMoreBehindALongBacklogThanBehindAShortOne) {
  EXPECT_EQ(ListedBehind(3000), ListedBehind(100));
}

}  // namespace
}  // namespace carillon
