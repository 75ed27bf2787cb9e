#include "base/time/http_date.h"

#include <gtest/gtest.h>

namespace carillon {
namespace {

WallTime WallTimeAt(std::int64_t seconds) {
  return WallTime(std::chrono::seconds(seconds));
}

TEST(HttpDateTest, IsAsRfc9110HasIt) {
  EXPECT_EQ(HttpDate(WallTimeAt(784'111'777)), "Sun, 06 Nov 1994 08:49:37 GMT");
  EXPECT_EQ(HttpDate(WallTimeAt(784'111'777) + std::chrono::milliseconds(999)),
            "Sun, 06 Nov 1994 08:49:37 GMT");
  EXPECT_EQ(HttpDate(WallTimeAt(1'798'156'800)), "Fri, 25 Dec 2026 00:00:00 GMT");
}

}  // namespace
}  // namespace carillon
