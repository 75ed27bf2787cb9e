#include "collector/tail/tail_event_container.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace carillon {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class ContainerJoinerTest : public ::testing::Test {
 protected:
  // Texts, with "!" behind those that are not whole. Each line is 10 bytes of the file.
  std::vector<std::string> Join(const std::vector<std::string>& lines,
                                ContainerJoiner::Options options = {}) {
    std::vector<FileLine> cut;
    for (const std::string& line : lines)
      cut.push_back({.text = line, .end = 10 * cut.size() + 10});
    end_ = 0;
    joined_ = joiner_.Join(cut, options, &end_);
    std::vector<std::string> texts;
    for (const ContainerLine& line : joined_) texts.push_back(line.text + (line.cut ? "!" : ""));
    return texts;
  }

  ContainerJoiner joiner_;
  std::vector<ContainerLine> joined_;
  std::uint64_t end_ = 0;
};

TEST_F(ContainerJoinerTest, TakesTimeAndStreamOfACriLine) {
  EXPECT_THAT(Join({"2026-12-18T15:00:00.123456789Z stderr F say  hi "}), ElementsAre("say  hi "));
  EXPECT_EQ(joined_[0].time, "2026-12-18T15:00:00.123456789Z");
  EXPECT_EQ(joined_[0].stream, "stderr");
  EXPECT_EQ(end_, 10u);
}

TEST_F(ContainerJoinerTest, TakesADockerLineApart) {
  EXPECT_THAT(Join({R"({"log":"say \"hi\"\n","stream":"stdout","time":"2026-12-18T15:00:00.1Z"})"}),
              ElementsAre("say \"hi\""));
  EXPECT_EQ(joined_[0].time, "2026-12-18T15:00:00.1Z");
}

TEST_F(ContainerJoinerTest, JoinsPieces) {
  EXPECT_THAT(Join({"2026-12-18T15:00:00Z stdout P one, ", "2026-12-18T15:00:01Z stdout P two, ",
                    "2026-12-18T15:00:02Z stdout F three"}),
              ElementsAre("one, two, three"));
  EXPECT_EQ(joined_[0].time, "2026-12-18T15:00:00Z");
  EXPECT_EQ(joined_[0].end, 30u);
  EXPECT_THAT(Join({R"({"log":"one, ","stream":"stdout","time":"2026-12-18T15:00:00Z"})",
                    R"({"log":"two\n","stream":"stdout","time":"2026-12-18T15:00:00Z"})"}),
              ElementsAre("one, two"));
}

TEST_F(ContainerJoinerTest, APieceWaitsForItsRestAndAllBehindItWaitsToo) {
  const std::vector<std::string> lines = {
      "2026-12-18T15:00:00Z stdout F whole", "2026-12-18T15:00:00Z stdout P a, ",
      "2026-12-18T15:00:00Z stderr F between", "2026-12-18T15:00:00Z stdout F b"};
  EXPECT_THAT(Join({lines[0], lines[1], lines[2]}), ElementsAre("whole"));
  EXPECT_EQ(end_, 10u);
  EXPECT_THAT(Join(lines), ElementsAre("whole", "between", "a, b"));
  EXPECT_EQ(end_, 40u);
}

TEST_F(ContainerJoinerTest, APieceIsALineWhenNothingFollows) {
  EXPECT_THAT(Join({"2026-12-18T15:00:00Z stdout P a"}), IsEmpty());
  EXPECT_THAT(Join({"2026-12-18T15:00:00Z stdout P a"}, {.last = true}), ElementsAre("a!"));
  EXPECT_EQ(end_, 10u);
}

TEST_F(ContainerJoinerTest, ALineThatIsTooLongComesInSeveral) {
  const std::string piece = "2026-12-18T15:00:00Z stdout P 12345";
  EXPECT_THAT(Join({piece, piece, piece, "2026-12-18T15:00:00Z stdout F 6"}, {.max_line_bytes = 8}),
              ElementsAre("1234512345!", "123456"));
}

TEST_F(ContainerJoinerTest, GivesOneLineAtATimeWhenAsked) {
  EXPECT_THAT(Join({"2026-12-18T15:00:00Z stdout P a", "2026-12-18T15:00:00Z stderr F b",
                    "2026-12-18T15:00:00Z stdout F c"},
                   {.max_lines = 1}),
              ElementsAre("a!"));
  EXPECT_EQ(end_, 10u);
}

TEST_F(ContainerJoinerTest, OtherLinesAreTheirOwnText) {
  for (const char* line : {"hello", "{\"log\":7}", "2026-12-18T15:00:00Z stdout text", "{oops",
                           "yesterday stdout F text"}) {
    EXPECT_THAT(Join({line}), ElementsAre(line));
    EXPECT_EQ(joined_[0].stream, "");
  }
}

}  // namespace
}  // namespace carillon
