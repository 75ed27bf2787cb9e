#include "client/range_removal.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/client/map_server.h"

namespace carillon {
namespace {

class RangeRemovalTest : public testing::Test {
 protected:
  RangeRemovalTest() {
    client_ = *Client::Connect({.endpoints = {server_.endpoint()}});
    for (std::uint64_t epoch = 100; epoch < 110; ++epoch) {
      Commit commit{.bucket = "events", .epoch = Epoch(epoch), .dc = "1"};
      for (std::uint64_t number = 0; number < 3; ++number) {
        const ChunkKey key{Epoch(epoch), "1", "c", "WEB", "", number};
        EXPECT_TRUE(client_->PutChunk("events", key, SharedBytes(Bytes("value"))).ok());
        commit.chunks.push_back({.key = key, .events = 2, .value_bytes = 5});
      }
      EXPECT_TRUE(client_->CommitSecond(commit).ok());
    }
  }
  StatusOr<RemovedSoFar> Remove(EpochRange range, const std::string& bucket = "events") {
    return RemoveRange(client_.get(), {.bucket = bucket, .range = range},
                       [this](const RemovedSoFar&) { ++reports_; });
  }

  MapServer server_;
  std::unique_ptr<Client> client_;
  int reports_ = 0;
};

TEST_F(RangeRemovalTest, RemovesWhatIsListedInTheRangeAndNothingElse) {
  const auto removed = Remove({Epoch(102), Epoch(105)});
  ASSERT_TRUE(removed.ok()) << ToString(removed.status());
  EXPECT_EQ(removed->seconds, 3u);
  EXPECT_EQ(removed->chunks, 9u);
  EXPECT_EQ(removed->events, 18u);
  EXPECT_EQ(removed->value_bytes, 45u);
  EXPECT_GT(reports_, 0);
  std::size_t left = 0;
  const auto page = client_->ListSeconds({.bucket = "events", .range = {Epoch(100), Epoch(110)}});
  for (const Second& second : page->seconds) left += second.chunks.size();
  EXPECT_EQ(left, 21u);
  EXPECT_EQ(client_->GetChunk("events", {Epoch(102), "1", "c", "WEB", "", 0}).status().code(),
            StatusCode::kNotFound);
  EXPECT_EQ(Remove({Epoch(102), Epoch(105)})->chunks, 0u);
}

TEST_F(RangeRemovalTest, SaysWhyItStopped) {
  server_.FailNext({grpc::Status::OK, {grpc::StatusCode::FAILED_PRECONDITION, "upgrade"}});
  EXPECT_EQ(Remove({Epoch(100), Epoch(101)}).status().code(), StatusCode::kFailedPrecondition);
}

TEST_F(RangeRemovalTest, DictionariesStay) {
  EXPECT_EQ(Remove({Epoch(0), Epoch(1000)}, "dictionaries").status().code(),
            StatusCode::kFailedPrecondition);
}

}  // namespace
}  // namespace carillon
