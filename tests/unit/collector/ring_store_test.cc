#include "collector/ring_store.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <future>

#include "base/checksum.h"
#include "tests/unit/client/map_server.h"
#include "tests/unit/collector/put_and_wait.h"

namespace carillon {
namespace {

class RingStoreTest : public ::testing::Test {
 protected:
  MapServer server_;
  RingStore store_{*Client::Connect({.endpoints = {server_.endpoint()}}),
                   {.endpoints = {server_.endpoint()}}};
};

TEST_F(RingStoreTest, PutsAndCommitsAChunk) {
  const ChunkKey key{Epoch(100), "1", "cell0", "WEB", "", 7};
  const Bytes value = "value";
  EXPECT_EQ(PutAndWait(&store_, "events", key, value), OkStatus());
  EXPECT_THAT(server_.values(), ::testing::ElementsAre(::testing::Pair(ToString(key), value)));
  const ChunkInfo info{.key = key,
                       .events = 1,
                       .raw_bytes = 5,
                       .value_bytes = static_cast<std::uint32_t>(value.size()),
                       .value_crc = Crc32c(value)};
  std::promise<Status> answer;
  store_.CommitSecond({.bucket = "events", .epoch = key.epoch, .dc = "1", .chunks = {info}},
                      [&](const Status& status) { answer.set_value(status); });
  EXPECT_EQ(answer.get_future().get(), OkStatus());
  EXPECT_EQ(server_.commits().size(), 1u);
}

}  // namespace
}  // namespace carillon
