#include "server/peer/socket_owner.h"

#include <unistd.h>

#include <gtest/gtest.h>

namespace carillon {
namespace {

using boost::asio::ip::tcp;

TEST(SocketOwnerTest, KnowsTheAccountBehindAConnectionOfThisMachine) {
  boost::asio::io_context io;
  for (const char* address : {"127.0.0.1", "127.0.0.2", "::1"}) {
    const tcp::endpoint any(boost::asio::ip::make_address(address), 0);
    boost::system::error_code error;
    tcp::acceptor acceptor(io);
    const bool is_bound = !acceptor.open(any.protocol(), error) && !acceptor.bind(any, error);
    if (!is_bound && any.address().is_v6()) continue;  // a machine without IPv6
    ASSERT_TRUE(is_bound) << error.message();
    acceptor.listen();
    tcp::socket client(io);
    client.connect(acceptor.local_endpoint());
    const tcp::socket server = acceptor.accept();
    EXPECT_EQ(OwnerOf(server.remote_endpoint(), server.local_endpoint()), ::getuid()) << address;
    tcp::endpoint other = server.remote_endpoint();
    other.port(static_cast<std::uint16_t>(other.port() ^ 1));
    EXPECT_EQ(OwnerOf(other, server.local_endpoint()), std::nullopt) << address;
  }
}

}  // namespace
}  // namespace carillon
