#include "client/transport/channel_pool.h"

#include <future>
#include <memory>

#include <grpcpp/client_context.h>
#include <grpcpp/generic/generic_stub.h>
#include <gtest/gtest.h>

#include "proto/byte_buffer.h"
#include "tests/unit/client/map_server.h"

namespace carillon {
namespace {

// A retry starts on a callback thread. If that thread is preempted, the retry can end and the
// client can be destroyed before the thread has dropped its reference to the channel.
TEST(ChannelPoolTest, ACallbackMayDropTheLastReferenceToAChannel) {
  const MapServer server;
  for (int i = 0; i < 20; ++i) {
    auto pool = std::make_unique<ChannelPool>(ClientSecurity());
    std::shared_ptr<grpc::Channel> channel = pool->To(server.endpoint());
    auto context = std::make_unique<grpc::ClientContext>();
    const grpc::ByteBuffer request = ToByteBuffer(Rope());
    grpc::ByteBuffer response;
    std::promise<void> others_are_gone;
    std::promise<long> references;
    grpc::GenericStub(channel).UnaryCall(context.get(), "/no.Such/Call", grpc::StubOptions(),
                                         &request, &response, [&](const grpc::Status&) {
                                           others_are_gone.get_future().wait();
                                           context.reset();
                                           const long count = channel.use_count();
                                           channel.reset();
                                           references.set_value(count);
                                         });
    pool.reset();
    others_are_gone.set_value();
    EXPECT_EQ(references.get_future().get(), 1);
  }
}

TEST(ChannelPoolTest, AMissedDeadlineReplacesAConnectionUnlessItIsNew) {
  const MapServer server;
  ChannelPool pool{ClientSecurity()};
  const std::shared_ptr<grpc::Channel> first = pool.To(server.endpoint());
  const Instant later = SystemClock().Now() + std::chrono::hours(1);
  pool.HandleMissedDeadline(server.endpoint(), later);
  EXPECT_EQ(pool.To(server.endpoint()), first) << "it has not connected yet";
  ASSERT_TRUE(first->WaitForConnected(std::chrono::system_clock::now() + std::chrono::minutes(1)));
  pool.HandleMissedDeadline(server.endpoint(), later + ChannelPool::kMinLifetime / 2);
  EXPECT_EQ(pool.To(server.endpoint()), first);
  pool.HandleMissedDeadline(server.endpoint(), later + ChannelPool::kMinLifetime);
  EXPECT_NE(pool.To(server.endpoint()), first);
  EXPECT_EQ(first->GetState(false), GRPC_CHANNEL_READY) << "running calls continue";
}

}  // namespace
}  // namespace carillon
