#include "server/local/follow_service.h"

#include <deque>

#include <gmock/gmock.h>

namespace carillon {
namespace {

// A node whose log names the second N as its Nth change. It answers when the test says so.
class FollowServiceTest : public testing::Test, public Clock {
 public:
  Instant Now() const override { return now_; }
  WallTime WallNow() const override { return {}; }

 protected:
  struct Follower {
    FollowService::Reader reader;
    std::string cursor = {};
    EpochSet changed = {};
    std::shared_ptr<const FollowService::Page> page = {};
  };

  Follower* Join() { return &followers_.emplace_back(service_.Join("events")); }
  static void Poll(Follower* one) {
    one->reader.Poll(one->cursor, [one](const FollowService::Changes& poll) {
      one->cursor = poll.changes.cursor;
      one->changed.Add(poll.changes.changed);
    });
  }
  static void List(Follower* one) {
    one->reader.List({.bucket = "events", .range = EpochsFrom(1, 2)},
                     [one](auto page) { one->page = std::move(page); });
  }

  // Returns the number of requests.
  int AnswerAll() {
    int requests = 0;
    for (; !asked_.empty(); asked_.pop_front(), ++requests) {
      Answer answer{.value = SecondsAnswer()};
      if (const auto* poll = std::get_if<ListChangesInput>(&asked_.front().first)) {
        ChangesAnswer changes{.cursor = {{NodeId(), {.boot = 1, .sequence = changes_}}}};
        if (!poll->cursor.empty()) {
          changes.changed["events"].Add(EpochsFrom(poll->cursor.at(NodeId()).sequence, changes_));
        }
        answer.value = changes;
      }
      asked_.front().second(answer);
    }
    return requests;
  }

  Instant now_;
  std::uint64_t changes_ = 0;
  std::deque<std::pair<Input, std::function<void(Answer)>>> asked_;
  FollowService service_{[this](Input input, std::function<void(Answer)> done) {
                           asked_.emplace_back(std::move(input), std::move(done));
                         },
                         this};
  std::deque<Follower> followers_;
};

TEST_F(FollowServiceTest, AHundredReadersAskAsMuchAsOne) {
  for (int i = 0; i < 100; ++i) Poll(Join());
  EXPECT_EQ(AnswerAll(), 2);  // a new reader needs a poll that begins after it
  Poll(&followers_.front());  // it has yet to take the second one
  for (int round = 0; round < 3; ++round) {
    ++changes_;
    for (Follower& one : followers_) Poll(&one);
    EXPECT_EQ(AnswerAll(), 1);
    for (Follower& one : followers_) List(&one);
    EXPECT_EQ(AnswerAll(), 1);
  }
  for (const Follower& one : followers_) {
    EXPECT_THAT(one.changed.ranges(), testing::ElementsAre(EpochsFrom(0, 3)));
    EXPECT_EQ(one.page, followers_.front().page);
  }
}

TEST_F(FollowServiceTest, NoListIsOlderThanWhatItsReaderHasHeard) {
  Follower* const one = Join();
  Follower* const other = Join();
  List(one);
  AnswerAll();
  List(other);
  EXPECT_EQ(other->page, one->page);
  List(one);
  EXPECT_EQ(AnswerAll(), 1);
  Poll(other);
  AnswerAll();
  List(other);
  EXPECT_EQ(AnswerAll(), 1);
}

TEST_F(FollowServiceTest, AReaderThatFallsBehindMissesNothingAndSharesAgain) {
  Follower* const fast = Join();
  Follower* const slow = Join();
  for (Follower* one : {slow, fast}) {
    Poll(one);
    AnswerAll();
  }
  for (const auto pause : {std::chrono::seconds(0), std::chrono::seconds(10)}) {
    for (std::size_t i = 0; i < 2 * FollowService::kKeptPolls; ++i) {
      ++changes_;
      Poll(fast);
      AnswerAll();
    }
    now_ += pause;
    for (int round = 0; round < 3; ++round) {
      ++changes_;
      Poll(slow);
      Poll(fast);
      const int requests = AnswerAll();
      EXPECT_TRUE(round < 2 || requests == 1) << requests;
    }
    for (Follower* one : {slow, fast}) {
      Poll(one);
      AnswerAll();
      EXPECT_THAT(one->changed.ranges(), testing::ElementsAre(EpochsFrom(0, changes_)));
    }
  }
}

}  // namespace
}  // namespace carillon
