#include "server/api/connection_watch.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "proto/wire.h"

namespace carillon {
namespace {

using testing::HasSubstr;
using testing::IsEmpty;

constexpr Instant kStart{std::chrono::hours(1)};
constexpr auto kLook = std::chrono::milliseconds(50);

TEST(ConnectionWatch, LetsBusyClientsWork) {
  ConnectionWatch watch;
  ConnectionCounts counts;
  for (int look = 1; look < 1000; ++look) {
    counts.calls += 3000;
    counts.answered += look == 1 ? 2000 : 2800;  // 1,000 stay open
    counts.taken_back += look == 1 ? 0 : 200;
    counts.bytes += 64 * wire::kMaxMessageBytes;
    EXPECT_THAT(watch.HandleCounts(counts, kStart + look * kLook), IsEmpty()) << look;
  }
  counts.bytes += 1000 * wire::kMaxMessageBytes;  // a large message of each, none complete
  EXPECT_THAT(watch.HandleCounts(counts, kStart + 1000 * kLook), IsEmpty());
  // The counts are not of one moment.
  counts.answered = counts.calls - counts.taken_back + 15;
  EXPECT_THAT(watch.HandleCounts(counts, kStart + 1001 * kLook), IsEmpty());
}

TEST(ConnectionWatch, NoticesCallsWithoutAnEnd) {
  ConnectionWatch watch;
  EXPECT_THAT(watch.HandleCounts({.calls = 13000, .answered = 3000}, kStart), IsEmpty());
  EXPECT_THAT(watch.HandleCounts({.calls = 13001, .answered = 3000}, kStart),
              HasSubstr("10001 open calls"));
}

TEST(ConnectionWatch, NoticesWhoTakesCallsBackAllTheTime) {
  ConnectionWatch watch;
  ConnectionCounts counts;
  int looks = 0;
  std::string harm;
  while (harm.empty() && looks < 100) {
    counts.calls += 500;
    counts.taken_back += 500;
    harm = watch.HandleCounts(counts, kStart + ++looks * kLook);
  }
  EXPECT_THAT(harm, HasSubstr("cancelled"));
  EXPECT_LT(looks, 60);
}

TEST(ConnectionWatch, NoticesHeadersWithoutAnEnd) {
  ConnectionWatch watch;
  // They begin no call.
  EXPECT_THAT(watch.HandleCounts({.bytes = wire::kMaxMessageBytes}, kStart), IsEmpty());
  EXPECT_THAT(watch.HandleCounts({.bytes = wire::kMaxMessageBytes + 1}, kStart),
              HasSubstr("without completing a message"));
}

}  // namespace
}  // namespace carillon
