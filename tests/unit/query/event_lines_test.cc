#include "query/events/event_lines.h"

#include <gtest/gtest.h>

namespace carillon {
namespace {

constexpr char kKey[] = "1428415043:1:cell0:WEB::chunk0";

TEST(EventLinesTest, LeavesEventsAsTheyAreUnlessTold) {
  EXPECT_EQ(*EventLines().Of(kKey, "{\"ms\":7}\nnot json\n"), "{\"ms\":7}\nnot json\n");
}

TEST(EventLinesTest, SaysSecondAndKeyOfEachEvent) {
  const EventLines lines{.where = nullptr, .with_key = true};
  EXPECT_EQ(*lines.Of(kKey, "{\"ms\":7}\na \"text\"\n"),
            "{\"epoch\":1428415043,\"key\":\"1428415043:1:cell0:WEB::chunk0\",\"event\":{\"ms\":7}}"
            "\n{\"epoch\":1428415043,\"key\":\"1428415043:1:cell0:WEB::chunk0\",\"event\":"
            "\"a \\\"text\\\"\"}\n");
}

TEST(EventLinesTest, KeepsOnlyEventsThatMeetTheCondition) {
  auto where = EventFilter::Make("ms > 5 AND type = 'WEB'", WallTime());
  ASSERT_TRUE(where.ok()) << ToString(where.status());
  const EventLines lines{.where = *std::move(where)};
  EXPECT_EQ(*lines.Of(kKey, "{\"ms\":7}\n{\"ms\":3}\n{\"ms\":9}\n"), "{\"ms\":7}\n{\"ms\":9}\n");
}

}  // namespace
}  // namespace carillon
