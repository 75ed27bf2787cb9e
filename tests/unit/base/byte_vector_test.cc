#include "base/byte_vector.h"

#include <string>

#include <gtest/gtest.h>

namespace carillon {
namespace {

TEST(ByteVectorTest, BothWaysFindEveryPatternOfMatches) {
  for (unsigned pattern = 0; pattern < 1U << 16; ++pattern) {
    std::string text(17, '\xa2');  // the first byte misaligns the others
    for (unsigned at = 0; at < 16; ++at) {
      if ((pattern >> at & 1) != 0) text[at + 1] = '"';
    }
    const ByteVector matches = LoadBytes(text.data() + 1) == '"';
    ASSERT_EQ(MatchBits(matches), pattern);
    ASSERT_EQ(PortableMatchBits(matches), pattern);
  }
}

}  // namespace
}  // namespace carillon
