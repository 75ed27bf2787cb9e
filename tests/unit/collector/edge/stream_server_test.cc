#include "collector/edge/stream_server.h"

#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <thread>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "collector/dialects/relp_session.h"
#include "collector/dialects/syslog_session.h"
#include "tests/unit/collector/edge/edge_fixture.h"

namespace carillon {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::SizeIs;

class StreamServerTest : public EdgeTest {
 protected:
  template <typename Session>
  RawClient Serve(const std::string& tenant = "acme",
                  StreamServerOptions::Datagrams datagrams = {}) {
    stream_.reset();
    stream_host_ = std::make_unique<EdgeHost>(
        EdgeHostOptions{.limits = {}, .reception = reception_.get(), .metrics = metrics_.get()});
    auto server = StreamServer::Start({.address = "127.0.0.1:0",
                                       .dialect = "test",
                                       .tenant = tenant,
                                       .make = [] { return std::make_unique<Session>(); },
                                       .datagrams = datagrams},
                                      stream_host_.get());
    EXPECT_TRUE(server.ok()) << ToString(server.status());
    stream_ = *std::move(server);
    const std::string address = stream_->address();
    stream_port_ = static_cast<std::uint16_t>(std::stoi(address.substr(address.rfind(':') + 1)));
    return RawClient(stream_port_);
  }
  void TearDown() override {
    intake_.Release();
    stream_.reset();
    EdgeTest::TearDown();
  }
  // All that the server says until it has said `size` bytes or closes.
  static std::string Hear(const RawClient& client, std::size_t size) {
    std::string heard;
    char bytes[4096];
    while (heard.size() < size) {
      const auto got = ::recv(client.descriptor(), bytes, sizeof(bytes), 0);
      if (got <= 0) break;
      heard.append(bytes, static_cast<std::size_t>(got));
    }
    return heard;
  }
  int ConnectUdp() const {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = ::htonl(INADDR_LOOPBACK);
    address.sin_port = ::htons(stream_port_);
    const int udp = ::socket(AF_INET, SOCK_DGRAM, 0);
    const timeval patience{.tv_sec = 20, .tv_usec = 0};
    ::setsockopt(udp, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience));
    EXPECT_EQ(::connect(udp, reinterpret_cast<const sockaddr*>(&address), sizeof(address)), 0);
    return udp;
  }
  static std::string Frame(int number, const std::string& text) {
    const std::string data = "<34>1 2026-01-01T00:00:00Z h app - - - " + text;
    return fmt::format("{} syslog {} {}\n", number, data.size(), data);
  }

  std::unique_ptr<EdgeHost> stream_host_;
  std::unique_ptr<StreamServer> stream_;
  std::uint16_t stream_port_ = 0;
};

TEST_F(StreamServerTest, AcknowledgesWhatIsKeptAndNotBefore) {
  RawClient client = Serve<RelpSession>();
  ASSERT_TRUE(client.Send("1 open 14 relp_version=0\n"));
  EXPECT_THAT(Hear(client, 10), HasSubstr("1 rsp"));
  intake_.Hold();
  ASSERT_TRUE(client.Send(Frame(2, "a")));
  ASSERT_TRUE(intake_.AwaitHeld(1));
  ASSERT_TRUE(client.Send(Frame(3, "b")));
  ASSERT_TRUE(intake_.AwaitHeld(2));
  char none = 0;
  EXPECT_LT(::recv(client.descriptor(), &none, 1, MSG_DONTWAIT), 0);
  intake_.Release();
  EXPECT_EQ(Hear(client, 28), "2 rsp 6 200 OK\n3 rsp 6 200 OK\n");
  EXPECT_THAT(intake_.events(), SizeIs(2));
}

// out_forward.rb with heartbeat_type udp.
TEST_F(StreamServerTest, AnswersHeartbeatsByUdp) {
  const RawClient client = Serve<RelpSession>("acme", StreamServerOptions::Datagrams::kHeartbeats);
  const int udp = ConnectUdp();
  char bytes[8] = {};
  ASSERT_EQ(::send(udp, bytes, 1, 0), 1);
  EXPECT_EQ(::recv(udp, bytes, sizeof(bytes), 0), 1);
  ::close(udp);
}

// RFC 5426: a message a datagram, whatever newlines are in it.
TEST_F(StreamServerTest, KeepsSyslogByUdp) {
  const RawClient client = Serve<SyslogSession>("acme", StreamServerOptions::Datagrams::kSyslog);
  const int udp = ConnectUdp();
  for (const std::string_view message : {"<34>1 - h app - - - one\nand more", "\n", "<34>two"}) {
    ASSERT_EQ(::send(udp, message.data(), message.size(), 0), static_cast<ssize_t>(message.size()));
  }
  stream_.reset();  // takes what has come
  EXPECT_THAT(intake_.events(), SizeIs(2));
  ::close(udp);
}

TEST_F(StreamServerTest, GoesOnAfterSyslogByUdpThatCannotBeKept) {
  const RawClient client = Serve<SyslogSession>("acme", StreamServerOptions::Datagrams::kSyslog);
  const int udp = ConnectUdp();
  intake_.Answer(ResourceExhausted("the spool is full"));
  intake_.Hold();
  ASSERT_EQ(::send(udp, "lost", 4, 0), 4);
  ASSERT_TRUE(intake_.AwaitHeld(1));
  intake_.Answer(OkStatus());
  ASSERT_EQ(::send(udp, "last", 4, 0), 4);
  intake_.Release();
  stream_.reset();
  EXPECT_THAT(intake_.events(), ElementsAre(HasSubstr("last")));
  ::close(udp);
}

TEST_F(StreamServerTest, ClosesUnacknowledgedWhatCannotBeKept) {
  RawClient client = Serve<RelpSession>();
  ASSERT_TRUE(client.Send("1 open 14 relp_version=0\n"));
  EXPECT_THAT(Hear(client, 10), HasSubstr("1 rsp"));
  intake_.Answer(ResourceExhausted("the spool is full"));
  ASSERT_TRUE(client.Send(Frame(2, "a")));
  EXPECT_EQ(Hear(client, 100), "");
}

// Nothing is acknowledged, so what is cut off is lost, and its client believes that all is well.
TEST_F(StreamServerTest, HoldsAClientWithoutAcknowledgementsWhileTheSpoolIsFull) {
  RawClient client = Serve<SyslogSession>();
  intake_.SetRetryAfter(std::chrono::milliseconds(1));
  intake_.Answer(ResourceExhausted("the spool is full"));
  const int little = 64 * 1024;
  ::setsockopt(client.descriptor(), SOL_SOCKET, SO_SNDBUF, &little, sizeof(little));
  std::size_t sent = 0;
  // Until TCP holds the client.
  const std::string line = "<34>1 - h app - - - " + std::string(1000, 'x') + "\n";
  while (::send(client.descriptor(), line.data(), line.size(), MSG_DONTWAIT) ==
         static_cast<ssize_t>(line.size())) {
    ++sent;
    ASSERT_LT(sent, 12'000u) << "it reads on";
  }
  intake_.Answer(OkStatus());
  ::shutdown(client.descriptor(), SHUT_WR);
  EXPECT_TRUE(client.IsClosedByServer());
  EXPECT_GE(intake_.events().size(), sent);  // and perhaps the front of the last one
}

TEST_F(StreamServerTest, KeepsWhatItHoldsWhenItsClientIsGone) {
  intake_.SetRetryAfter(std::chrono::milliseconds(1));
  intake_.Answer(ResourceExhausted("the spool is full"));
  {
    RawClient client = Serve<SyslogSession>();
    ASSERT_TRUE(client.Send("<34>1 - h app - - - one\n"));
    while (intake_.refused() == 0) std::this_thread::yield();
    const linger reset{.l_onoff = 1, .l_linger = 0};
    ::setsockopt(client.descriptor(), SOL_SOCKET, SO_LINGER, &reset, sizeof(reset));
  }
  intake_.Answer(OkStatus());
  while (stream_host_->connections() > 0) std::this_thread::yield();
  EXPECT_THAT(intake_.events(), SizeIs(1));
}

TEST_F(StreamServerTest, DropsAndCountsWhatAQuotaPerDayRefuses) {
  StartEdge({}, "quota = { events_per_day = 1 }\n");
  RawClient client = Serve<SyslogSession>();
  ASSERT_TRUE(client.Send("<34>1 - h app - - - one\n"));
  while (intake_.events().empty()) std::this_thread::yield();
  ASSERT_TRUE(client.Send("<34>1 - h app - - - two\n<34>1 - h app - - - three\n"));
  ::shutdown(client.descriptor(), SHUT_WR);
  EXPECT_TRUE(client.IsClosedByServer());
  EXPECT_THAT(intake_.events(), SizeIs(1));
  EXPECT_THAT(MetricsText(), HasSubstr("{tenant=\"acme\",result=\"rejected\"} 2"));
}

TEST_F(StreamServerTest, TakesTheLastLineOfAClientThatEnds) {
  RawClient client = Serve<SyslogSession>();
  ASSERT_TRUE(client.Send("<34>1 - h app - - - one\n<34>1 - h app - - - two"));
  ::shutdown(client.descriptor(), SHUT_WR);
  EXPECT_TRUE(client.IsClosedByServer());
  std::string all;
  for (const std::string& event : intake_.events()) all += event;
  EXPECT_THAT(all, HasSubstr("one"));
  EXPECT_THAT(all, HasSubstr("two"));
  EXPECT_THAT(intake_.places()[0], HasSubstr("acme events"));
}

TEST_F(StreamServerTest, TakesNothingForATenantThatThereIsNot) {
  RawClient client = Serve<SyslogSession>("nobody");
  ASSERT_TRUE(client.Send("<34>1 - h app - - - one\n"));
  EXPECT_TRUE(client.IsClosedByServer());
  EXPECT_THAT(intake_.events(), SizeIs(0));
}

TEST_F(StreamServerTest, ClosesOnWhatItDoesNotUnderstand) {
  RawClient client = Serve<RelpSession>();
  ASSERT_TRUE(client.Send("GET / HTTP/1.1\r\n\r\n"));
  EXPECT_TRUE(client.IsClosedByServer());
  RawClient next(stream_port_);
  ASSERT_TRUE(next.Send("1 open 14 relp_version=0\n"));
  EXPECT_THAT(Hear(next, 10), HasSubstr("1 rsp"));
}

TEST_F(StreamServerTest, AcknowledgesWhatIsUnderWayBeforeItStops) {
  RawClient client = Serve<RelpSession>();
  ASSERT_TRUE(client.Send("1 open 14 relp_version=0\n"));
  EXPECT_THAT(Hear(client, 10), HasSubstr("1 rsp"));
  intake_.Hold();
  ASSERT_TRUE(client.Send(Frame(2, "a")));
  ASSERT_TRUE(intake_.AwaitHeld(1));
  std::thread stopping([this] { stream_->Stop(std::chrono::seconds(20)); });
  intake_.Release();
  EXPECT_EQ(Hear(client, 15), "2 rsp 6 200 OK\n");
  stopping.join();
}

}  // namespace
}  // namespace carillon
