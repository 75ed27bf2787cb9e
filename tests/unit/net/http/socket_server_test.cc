#include "net/http/socket_server.h"

#include <sys/socket.h>
#include <unistd.h>

#include <atomic>
#include <condition_variable>
#include <future>
#include <mutex>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "net/http/socket_address.h"
#include "tests/unit/net/http/raw_client.h"

namespace carillon {
namespace {

using testing::ElementsAre;

// What has happened, in its order. Threads: any.
class Notes {
 public:
  void Add(std::string text) {
    const std::lock_guard lock(mutex_);
    texts_.push_back(std::move(text));
    changed_.notify_all();
  }
  std::vector<std::string> Await(std::size_t count) {
    std::unique_lock lock(mutex_);
    changed_.wait_for(lock, std::chrono::seconds(20), [&] { return texts_.size() >= count; });
    return texts_;
  }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  std::vector<std::string> texts_;
};

TEST(SocketLoopTest, LetsOthersGoFirstBetweenWorkThatTakesLong) {
  Notes notes;
  SocketLoop loop;
  loop.Post([&] {
    loop.Defer([&] {
      notes.Add("long 1");
      loop.Post([&] { notes.Add("short"); });
    });
    loop.Defer([&] { notes.Add("long 2"); });
  });
  loop.Start();
  EXPECT_THAT(notes.Await(3), ElementsAre("long 1", "short", "long 2"));
}

TEST(SocketLoopTest, RunsWorkWhenItsTimeHasCome) {
  Notes notes;
  SocketLoop loop;
  const Instant began = SystemClock().Now();
  loop.poster()->PostAfter(std::chrono::hours(1), [&] { notes.Add("posted first"); });
  loop.poster()->PostAfter(std::chrono::milliseconds(20), [&] { notes.Add("soon"); });
  loop.poster()->PostAfter(std::chrono::milliseconds(40), [&] { notes.Add("later"); });
  loop.Start();
  EXPECT_THAT(notes.Await(2), ElementsAre("soon", "later"));
  EXPECT_GE(SystemClock().Now() - began, std::chrono::milliseconds(40));
}

TEST(SocketLoopTest, DropsWorkOfThoseWhoOutliveIt) {
  const auto held = std::make_shared<int>();
  std::shared_ptr<LoopPoster> poster;
  {
    SocketLoop loop;
    poster = loop.poster();
    poster->PostAfter(std::chrono::hours(1), [held] {});
    loop.Start();
  }
  poster->Post([held] { ADD_FAILURE(); });
  EXPECT_EQ(held.use_count(), 1);
}

class Host final : public ServerHost {
 public:
  Host() : ServerHost(Options()) {}
  void CountConnection(const Status& /*refusal*/) override {}
  void CountEnd() override {}
  void CountTimeout() override {}
};

// Says which loop it is of, and stays.
class Greeting final : public Connection, public std::enable_shared_from_this<Greeting> {
 public:
  Greeting(int descriptor, SocketLoop* loop, ServerHost* host, char name)
      : descriptor_(descriptor), loop_(loop), host_(host), name_(name) {}
  ~Greeting() override {
    ::close(descriptor_);
    host_->GiveConnection();
  }
  void Start() override {
    loop_->Add(shared_from_this());
    EXPECT_EQ(::write(descriptor_, &name_, 1), 1);
  }
  void OnReady(bool /*readable*/, bool /*writable*/) override {}
  void Tick(Instant /*now*/) override {}
  void Drain() override {}
  void Close() override { loop_->Remove(this); }

 private:
  const int descriptor_;
  SocketLoop* const loop_;
  ServerHost* const host_;
  const char name_;
};

class GreetingService final : public LoopService {
 public:
  GreetingService(SocketLoop* loop, ServerHost* host, char name)
      : loop_(loop), host_(host), name_(name) {}
  std::shared_ptr<Connection> NewConnection(int descriptor) override {
    return std::make_shared<Greeting>(descriptor, loop_, host_, name_);
  }

 private:
  SocketLoop* const loop_;
  ServerHost* const host_;
  const char name_;
};

// Reads nothing, and so is told again and again; leaves when it is told first.
class Leaver final : public LoopMember {
 public:
  Leaver(int descriptor, SocketLoop* loop) : descriptor_(descriptor), loop_(loop) {}
  void OnReady(bool /*readable*/, bool /*writable*/) override {
    if (told++ == 0) Close();
  }
  void Tick(Instant /*now*/) override {}
  void Drain() override {}
  void Close() override {
    loop_->Remove(this);
    ::close(descriptor_);
  }
  std::atomic<int> told = 0;

 private:
  const int descriptor_;
  SocketLoop* const loop_;
};

// Another thread holds a socket for a moment when it looks at a number that was another's before.
TEST(SocketServerTest, AMemberThatHasLeftHearsNothingThoughItsSocketIsHeld) {
  int ends[2];
  ASSERT_EQ(::socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
  ASSERT_EQ(::write(ends[1], "x", 1), 1);
  SocketLoop loop;
  const int descriptor = ::dup(ends[0]);
  const auto member = std::make_shared<Leaver>(descriptor, &loop);
  loop.Add(member);
  loop.Watch(member.get(), descriptor, true, false);
  loop.Start();
  for (int turn = 0; turn < 3; ++turn) {
    std::promise<void> turned;
    loop.Post([&] { turned.set_value(); });
    turned.get_future().wait();
  }
  loop.Stop();
  EXPECT_EQ(member->told, 1);
  for (const int end : ends) ::close(end);
}

// By chance alone, eight would go to one thread now and then.
TEST(SocketServerTest, GivesEachThreadItsShareOfAFewConnections) {
  Host host;
  char name = 'a';
  auto server = SocketServer::Open(
      {.address = "127.0.0.1:0", .threads = 2}, &host,
      [&](SocketLoop* loop) { return std::make_unique<GreetingService>(loop, &host, name++); });
  ASSERT_TRUE(server.ok());
  (*server)->Start();
  std::vector<std::unique_ptr<RawClient>> clients;
  std::string names;
  for (int i = 0; i < 8; ++i) {
    clients.push_back(std::make_unique<RawClient>(PortOf((*server)->address())));
    char heard = 0;
    ASSERT_EQ(::read(clients.back()->descriptor(), &heard, 1), 1);
    names += heard;
  }
  EXPECT_EQ(std::count(names.begin(), names.end(), 'a'), 4) << names;
}

}  // namespace
}  // namespace carillon
