#include "collector/edge/http_pool.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <future>
#include <thread>

#include <gtest/gtest.h>

namespace carillon {
namespace {

// Reads a request as a slow link carries it: for `pieces` times a tenth of a second at least.
class SlowServer {
 public:
  explicit SlowServer(int pieces) : listener_(::socket(AF_INET, SOCK_STREAM, 0)) {
    const int little = 4096;
    ::setsockopt(listener_, SOL_SOCKET, SO_RCVBUF, &little, sizeof(little));
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = ::htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof(address);
    EXPECT_EQ(::bind(listener_, reinterpret_cast<const sockaddr*>(&address), size), 0);
    EXPECT_EQ(::listen(listener_, 1), 0);
    EXPECT_EQ(::getsockname(listener_, reinterpret_cast<sockaddr*>(&address), &size), 0);
    url_ = "http://127.0.0.1:" + std::to_string(::ntohs(address.sin_port));
    thread_ = std::thread([this, pieces] { Serve(pieces); });
  }
  ~SlowServer() {
    thread_.join();
    ::close(listener_);
  }
  const std::string& url() const { return url_; }

 private:
  void Serve(int pieces) const {
    const int connection = ::accept(listener_, nullptr, nullptr);
    std::string piece(64 * 1024, '\0');
    std::size_t left = kBytes;  // and the head
    for (int i = 0; left > 0; ++i) {
      if (i < pieces) (void)::poll(nullptr, 0, 100);
      const ssize_t got = ::recv(connection, piece.data(), i < pieces ? 4096 : piece.size(), 0);
      if (got <= 0) break;
      left -= std::min(left, static_cast<std::size_t>(got));
    }
    constexpr std::string_view kAnswer = "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n";
    if (left == 0) (void)!::send(connection, kAnswer.data(), kAnswer.size(), MSG_NOSIGNAL);
    ::shutdown(connection, SHUT_WR);
    while (::recv(connection, piece.data(), piece.size(), 0) > 0) {
    }
    ::close(connection);
  }

 public:
  static constexpr std::size_t kBytes = std::size_t{4} << 20;

 private:
  int listener_ = -1;
  std::string url_;
  std::thread thread_;
};

StatusOr<HttpAnswer> Put(const SlowServer& server) {
  HttpPool pool({.patience = std::chrono::seconds(1)});
  std::promise<StatusOr<HttpAnswer>> answer;
  pool.Send(
      {.method = "PUT", .url = server.url(), .body = SharedBytes(Bytes(SlowServer::kBytes, 'x'))},
      [&answer](StatusOr<HttpAnswer> heard) { answer.set_value(std::move(heard)); });
  return answer.get_future().get();
}

TEST(SlowLinkTest, ARequestMayTakeLongerThanItsPatience) {
  const SlowServer server(/*pieces=*/25);
  const auto answer = Put(server);
  ASSERT_TRUE(answer.ok()) << ToString(answer.status());
  EXPECT_EQ(answer->status, 200);
}

}  // namespace
}  // namespace carillon
