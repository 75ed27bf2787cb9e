#include "server/members/writer_reports.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace carillon {
namespace {

WriterStatus ReportedWriter(std::uint64_t number, std::uint64_t sealed,
                            WriterState state = WriterState::kLive, WriterOrigin origin = {}) {
  return {"1", number, Epoch(sealed), sealed + 1, state, std::move(origin)};
}

std::string ReportOfWriters(std::vector<WriterStatus> writers) {
  return EncodeWriters(std::move(writers), 1 << 20);
}

TEST(WriterReportsTest, TheSlowestLiveWriterIsFirstAndHasTheOriginThatAnyNodeKnows) {
  const WriterOrigin origin{.address = "10.0.0.5", .user = "ann", .cell = "web3"};
  const auto merged = MergeWriters(
      {ReportedWriter(1, 100), ReportedWriter(2, 90), ReportedWriter(3, 5, WriterState::kGivenUp)},
      {ReportOfWriters({ReportedWriter(2, 80, WriterState::kLive, origin)}), Unavailable("down")});
  EXPECT_THAT(merged, testing::ElementsAre(ReportedWriter(2, 90, WriterState::kLive, origin),
                                           ReportedWriter(1, 100),
                                           ReportedWriter(3, 5, WriterState::kGivenUp)));
}

TEST(WriterReportsTest, AWriterWhoseLastSealThisNodeHasMissedIsNotGivenUp) {
  EXPECT_THAT(MergeWriters({ReportedWriter(1, 50, WriterState::kGivenUp)},
                           {ReportOfWriters({ReportedWriter(1, 50, WriterState::kLeft)})}),
              testing::IsEmpty());
}

TEST(WriterReportsTest, ANodeThatHasJustStartedRevivesNoWriter) {
  const WriterStatus given_up = ReportedWriter(1, 50, WriterState::kGivenUp);
  EXPECT_THAT(MergeWriters({given_up}, {ReportOfWriters({ReportedWriter(1, 50)})}),
              testing::ElementsAre(given_up));
}

TEST(WriterReportsTest, AReportThatIsCutHasTheSlowestWriters) {
  const std::string one = ReportOfWriters({ReportedWriter(2, 90)});
  EXPECT_EQ(EncodeWriters({ReportedWriter(1, 100), ReportedWriter(2, 90)}, one.size() + 1), one);
  for (std::size_t size = 0; size < one.size(); ++size) {
    EXPECT_THAT(MergeWriters({}, {one.substr(0, size)}), testing::IsEmpty());
  }
}

}  // namespace
}  // namespace carillon
