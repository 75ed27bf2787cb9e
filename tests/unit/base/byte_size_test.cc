#include "base/text/byte_size.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace carillon {
namespace {

TEST(ByteSizeTest, ReadsEveryUnit) {
  const std::pair<const char*, std::uint64_t> sizes[] = {{"0", 0},
                                                         {"512000", 512'000},
                                                         {"512k", 512'000},
                                                         {"100 KB", 100'000},
                                                         {"1.5M", 1'500'000},
                                                         {"8MiB", 8 << 20},
                                                         {"1Ki", 1024},
                                                         {"2g", 2'000'000'000},
                                                         {"1TiB", 1ull << 40},
                                                         {"700b", 700},
                                                         {"18446744073709551615", ~0ull}};
  for (const auto& [text, bytes] : sizes) {
    const auto size = ParseByteSize(text);
    ASSERT_TRUE(size.ok()) << text << ": " << size.status();
    EXPECT_EQ(*size, bytes) << text;
  }
}

TEST(ByteSizeTest, NamesTheUnitsWhenItIsNoSize) {
  for (const char* bad : {"", "k", "-1", "-1k", "8X", "8MiBB", "0.1", "1e3", "inf", "nan",
                          "99999999T", "99999999999999999999", "8 M B"}) {
    EXPECT_THAT(std::string(Message(ParseByteSize(bad).status())),
                ::testing::HasSubstr("expected bytes, as in 512000, 512k, 8MB, or 8MiB"))
        << bad;
  }
}

}  // namespace
}  // namespace carillon
