#include "ring/gossip/gossip_paths.h"

#include <gmock/gmock.h>

#include "tests/unit/ring/ring_builder.h"

namespace carillon {
namespace {

// Two nodes that ping each other once a second.
class GossipPathsTest : public testing::Test {
 protected:
  struct Side {
    NodeId node;
    bool gets_datagrams = true;
    GossipPaths paths = {};
  };

  // Whether the message arrives.
  bool Send(Side* from, Side* to, GossipKind kind) {
    GossipMessage message;
    message.kind = kind;
    message.to = to->node;
    const GossipPaths::Repeat repeat = from->paths.HandleSend(message, now_);
    if (to->gets_datagrams) to->paths.HandleDatagram(from->node);
    if (repeat == GossipPaths::Repeat::kNone) return to->gets_datagrams;
    ++repeats_;
    to->paths.HandleRepeat(from->node, repeat, now_);
    return true;
  }
  // Returns how many pings got no reply.
  int Ping(int seconds) {
    int unanswered = 0;
    for (int i = 0; i < seconds; ++i) {
      now_ += std::chrono::seconds(1);
      if (!Send(&a_, &b_, GossipKind::kPing) || !Send(&b_, &a_, GossipKind::kAck)) ++unanswered;
      if (!Send(&b_, &a_, GossipKind::kPing) || !Send(&a_, &b_, GossipKind::kAck)) ++unanswered;
    }
    return unanswered;
  }

  Side a_{.node = TestNode(1)};
  Side b_{.node = TestNode(2)};
  Instant now_{std::chrono::hours(1)};
  int repeats_ = 0;
};

TEST_F(GossipPathsTest, TcpCarriesGossipOnlyWhileUdpIsBlockedInAnyDirection) {
  for (const auto& [to_a, to_b] : {std::pair(false, false), {true, false}, {false, true}}) {
    repeats_ = 0;
    EXPECT_EQ(Ping(60), 0);
    EXPECT_EQ(repeats_, 0);
    a_.gets_datagrams = to_a;
    b_.gets_datagrams = to_b;
    EXPECT_GT(Ping(2), 0);
    EXPECT_EQ(Ping(100), 0);
    EXPECT_EQ(a_.paths.HeardOnlyOverTcp(now_).size(), to_a ? 0u : 1u);
    EXPECT_EQ(b_.paths.HeardOnlyOverTcp(now_).size(), to_b ? 0u : 1u);
    a_.gets_datagrams = b_.gets_datagrams = true;
    EXPECT_EQ(Ping(1), 0);
    EXPECT_THAT(a_.paths.HeardOnlyOverTcp(now_), testing::IsEmpty());
    EXPECT_THAT(b_.paths.HeardOnlyOverTcp(now_), testing::IsEmpty());
    Ping(40);
  }
}

}  // namespace
}  // namespace carillon
