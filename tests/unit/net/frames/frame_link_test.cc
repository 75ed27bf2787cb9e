#include "net/frames/frame_link.h"

#include <gtest/gtest.h>

#include <chrono>

#include <boost/asio/executor_work_guard.hpp>

#include "net/frames/frame_connection.h"

namespace carillon {
namespace {

using boost::asio::ip::tcp;

// The link's thread and the other end's are this one, so that things happen in a chosen order.
class FrameLinkTest : public testing::Test {
 protected:
  template <typename Condition>
  void RunUntil(const Condition& condition) {
    bool is_met = condition();
    for (int i = 0; i < 5000 && !is_met; ++i) {
      io_.run_for(std::chrono::milliseconds(1));
      others_.run_for(std::chrono::milliseconds(1));
      is_met = condition();
    }
    EXPECT_TRUE(is_met);
  }
  tcp::socket Accept() {
    tcp::socket socket(others_);
    acceptor_.non_blocking(true);
    RunUntil([&] {
      boost::system::error_code error;
      return !acceptor_.accept(socket, error);
    });
    return socket;
  }
  // Says the preamble, and answers what is asked with what was asked.
  std::shared_ptr<FrameConnection> Greet(tcp::socket socket) {
    const auto connection = FrameConnection::New(std::move(socket), {.max_body_bytes = 1000});
    connection->Start(
        [weak = std::weak_ptr(connection)](Frame frame) {
          if (const auto here = weak.lock()) {
            here->Send(FrameKind::kReply, frame.id, Rope(std::move(frame.body)));
          }
        },
        [](const Status&) {});
    return connection;
  }

  boost::asio::io_context io_;
  boost::asio::io_context others_;
  // Without work they would stop for good.
  const boost::asio::executor_work_guard<boost::asio::io_context::executor_type> work_{
      io_.get_executor()};
  const boost::asio::executor_work_guard<boost::asio::io_context::executor_type> others_work_{
      others_.get_executor()};
  tcp::acceptor acceptor_{others_, {boost::asio::ip::address_v4::loopback(), 0}};
  const std::shared_ptr<FrameLink> link_ = std::make_shared<FrameLink>(
      &io_, "127.0.0.1:" + std::to_string(acceptor_.local_endpoint().port()), 1 << 20);
};

TEST_F(FrameLinkTest, ALateGreetingOfAnAttemptThatWasGivenUpHarmsNobody) {
  const Instant now = SystemClock().Now();
  std::vector<Status> answers;
  const auto ask = [&](Instant at) {
    link_->Ask(NodeMark::kNone, FrameKind::kCall, Rope(Bytes("hello")), at, std::chrono::minutes(1),
               [&](const StatusOr<SharedBytes>& answer) { answers.push_back(answer.status()); });
  };
  ask(now);
  tcp::socket first = Accept();
  for (int i = 0; i < 50; ++i) io_.poll();
  link_->Tick(now + FrameLink::kConnectTimeout * 2);
  ASSERT_EQ(answers.size(), 1u);
  EXPECT_EQ(answers[0].code(), StatusCode::kUnavailable);
  // Before the link's thread has let go of the first attempt.
  ask(now + FrameLink::kConnectTimeout * 4);
  tcp::socket second = Accept();
  for (int i = 0; i < 50; ++i) io_.poll();
  const auto late = Greet(std::move(first));
  for (int i = 0; i < 50; ++i) {
    others_.poll();
    io_.poll();
  }
  const auto in_time = Greet(std::move(second));
  RunUntil([&] { return answers.size() == 2; });
  EXPECT_TRUE(answers[1].ok()) << ToString(answers[1]);
  link_->Stop(Unavailable("the test ends"));
  late->Close(Unavailable("the test ends"));
  in_time->Close(Unavailable("the test ends"));
  for (int i = 0; i < 50; ++i) {
    others_.poll();
    io_.poll();
  }
}

// The kernel accepts connections for a frozen node, which never greets.
TEST_F(FrameLinkTest, AStopLeavesNoConnectionOfAnAttemptThatWasGivenUp) {
  const Instant now = SystemClock().Now();
  const auto connect = [&](Instant at) {
    link_->Ask(NodeMark::kNone, FrameKind::kCall, Rope(Bytes("hello")), at, std::chrono::minutes(1),
               [](const StatusOr<SharedBytes>& /*answer*/) {});
    tcp::socket accepted = Accept();
    RunUntil([&] { return accepted.available() > 0; });  // the link has greeted
    return accepted;
  };
  const tcp::socket first = connect(now);
  link_->Tick(now + FrameLink::kConnectTimeout * 2);
  const tcp::socket second = connect(now + FrameLink::kConnectTimeout * 4);
  link_->Stop(Unavailable("the test ends"));
  RunUntil([&] { return link_.use_count() == 1; });  // an open connection holds its link
}

// The other end takes all requests, and replies only to "echo".
class UnansweredLinkTest : public FrameLinkTest {
 protected:
  void SetUp() override {
    Ask("echo", kTimeout);
    peer_ = FrameConnection::New(Accept(), {.max_body_bytes = 1000});
    peer_->Start(
        [this](Frame frame) {
          if (frame.body.view() == "echo") peer_->Send(FrameKind::kReply, frame.id, Rope());
        },
        [this](const Status&) { is_closed_ = true; });
    RunUntil([this] { return replies_ == 1; });
  }
  void TearDown() override {
    link_->Stop(Unavailable("the test ends"));
    RunUntil([this] { return is_closed_; });
  }
  void Ask(const char* text, Duration timeout) {
    link_->Ask(NodeMark::kNone, FrameKind::kCall, Rope(Bytes(text)), now_, timeout,
               [this](const StatusOr<SharedBytes>& reply) { replies_ += reply.ok() ? 1 : 0; });
    link_->Tick(now_);
  }
  void MissDeadline() {
    Ask("ignored", kTimeout);
    link_->Tick(now_ += kTimeout);
  }
  void ExpectEcho() {
    const int before = replies_;
    Ask("echo", kTimeout);
    RunUntil([&] { return replies_ > before; });
  }

  static constexpr Duration kTimeout = std::chrono::seconds(10);
  Instant now_ = SystemClock().Now();
  std::shared_ptr<FrameConnection> peer_;
  int replies_ = 0;
  bool is_closed_ = false;
};

TEST_F(UnansweredLinkTest, MissedDeadlinesCloseAConnectionOnWhichNothingComes) {
  MissDeadline();
  MissDeadline();
  RunUntil([this] { return is_closed_; });
}

TEST_F(UnansweredLinkTest, APeerThatAnswersSomeCallsKeepsItsConnection) {
  for (int i = 0; i < 3; ++i) {
    link_->Tick(now_ += std::chrono::hours(1));
    MissDeadline();
    ExpectEcho();
  }
}

TEST_F(UnansweredLinkTest, CallsThatExpireBehindALongOneCloseNothing) {
  Ask("ignored", std::chrono::minutes(5));
  for (int i = 0; i < 3; ++i) MissDeadline();
  ExpectEcho();
}

}  // namespace
}  // namespace carillon
