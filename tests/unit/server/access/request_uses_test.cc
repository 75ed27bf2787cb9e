#include "server/access/request_uses.h"

#include <gmock/gmock.h>

namespace carillon {
namespace {

using std::chrono::seconds;
using testing::SizeIs;

constexpr Instant kStart{std::chrono::hours(1)};

TEST(RequestUsesTest, AddUpByWhoDoesWhatWithWhat) {
  RequestUses uses;
  uses.Add({"ann", "GetChunk", "events"}, {.requests = 1, .time = seconds(2), .bytes_out = 5},
           kStart);
  uses.Add({"ann", "GetChunk", "events"}, {.requests = 1, .time = seconds(1), .bytes_out = 7},
           kStart);
  uses.Add({"bob", "GetChunk", "events"}, {.requests = 1}, kStart);
  uses.Add({"ann", "PutChunk", "events"}, {.requests = 1}, kStart);
  uses.Add({"ann", "GetChunk", "other"}, {.requests = 1}, kStart);
  const std::vector<RequestUse> all = uses.All();
  ASSERT_THAT(all, SizeIs(4));
  const auto sum = std::find_if(all.begin(), all.end(),
                                [](const RequestUse& use) { return use.counts.requests == 2; });
  ASSERT_NE(sum, all.end());
  EXPECT_EQ(sum->who + sum->call + sum->object, "annGetChunkevents");
  EXPECT_EQ(sum->counts.time, seconds(3));
  EXPECT_EQ(sum->counts.bytes_out, 12u);
}

TEST(RequestUsesTest, TakeBoundedRoom) {
  RequestUses uses;
  const auto add = [&](std::size_t number, Instant now) {
    uses.Add({std::to_string(number), "GetChunk", "events"}, {.requests = 1}, now);
  };
  for (std::size_t i = 0; i < 2 * RequestUses::kMost; ++i) add(i, kStart);
  const std::vector<RequestUse> full = uses.All();
  EXPECT_THAT(full, SizeIs(RequestUses::kMost + 1));
  const auto others = std::find_if(full.begin(), full.end(), [](const RequestUse& use) {
    return use.who == RequestUses::kOthers;
  });
  ASSERT_NE(others, full.end());
  EXPECT_EQ(others->counts.requests, RequestUses::kMost);
  // Who has gone makes room.
  const Instant later = kStart + RequestUses::kKept;
  add(5'000, later);
  ASSERT_THAT(uses.All(), SizeIs(1));
  EXPECT_EQ(uses.All()[0].who, "5000");
}

}  // namespace
}  // namespace carillon
