#include "net/tls/handshake_watch.h"

#include <gmock/gmock.h>

namespace carillon {
namespace {

class HandshakeWatchTest : public testing::Test {
 protected:
  void Fail(int times, int pause_seconds) {
    for (int i = 0; i < times; ++i) {
      watch_.HandleFailure(client_, "unknown CA", now_ += std::chrono::seconds(pause_seconds));
    }
  }

  const HandshakeWatch::Client client_{"10.0.0.7", "7481"};
  Instant now_;
  HandshakeWatch watch_;
};

TEST_F(HandshakeWatchTest, OnlyFailuresThatLastCount) {
  Fail(1000, 0);
  Fail(10, 31);
  Fail(2, 10);
  EXPECT_THAT(watch_.Lasting(now_), testing::IsEmpty());
  Fail(1, 10);
  EXPECT_THAT(watch_.Lasting(now_), testing::SizeIs(1));
  EXPECT_THAT(watch_.Lasting(now_ + std::chrono::seconds(31)), testing::IsEmpty());
  watch_.HandleSuccess(client_);
  EXPECT_THAT(watch_.Lasting(now_), testing::IsEmpty());
}

TEST_F(HandshakeWatchTest, ClientsBeyondTheLimitWaitForRoom) {
  for (std::size_t i = 0; i < HandshakeWatch::kMaxClients; ++i) {
    watch_.HandleFailure({std::to_string(i), "7481"}, "scan", now_);
  }
  Fail(4, 10);
  EXPECT_THAT(watch_.Lasting(now_), testing::IsEmpty());
  Fail(3, 10);
  EXPECT_THAT(watch_.Lasting(now_), testing::SizeIs(1));
}

}  // namespace
}  // namespace carillon
