#include "base/process/mailbox_thread.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <future>

namespace carillon {
namespace {

using std::chrono_literals::operator""h;
using std::chrono_literals::operator""ms;
using std::chrono_literals::operator""s;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::Optional;

TEST(MailboxThreadTest, TakesWhatIsPostedInItsOrder) {
  MailboxThread<int> thread;
  EXPECT_TRUE(thread.Post(1));
  EXPECT_TRUE(thread.Post(2));
  std::vector<int> taken;
  std::promise<void> all;
  thread.Start([&] {
    while (const auto messages = thread.Wait()) {
      taken.insert(taken.end(), messages->begin(), messages->end());
      if (taken.size() == 3) all.set_value();
    }
  });
  EXPECT_TRUE(thread.Post(3));
  all.get_future().wait();
  EXPECT_THAT(thread.Stop(), IsEmpty());
  EXPECT_THAT(taken, ElementsAre(1, 2, 3));
}

TEST(MailboxThreadTest, GivesBackWhatItDidNotTake) {
  MailboxThread<int> thread;
  thread.Post(1);
  thread.Post(2);
  EXPECT_THAT(thread.Stop(), ElementsAre(1, 2));
  EXPECT_FALSE(thread.Post(3));
  EXPECT_EQ(thread.Wait(), std::nullopt);
}

TEST(MailboxThreadTest, WaitsNoLongerThanItIsTold) {
  MailboxThread<int> thread;
  EXPECT_THAT(thread.Wait(0s), Optional(IsEmpty()));
}

TEST(MailboxThreadTest, APauseEndsWithTheThreadAndNotWithAMessage) {
  MailboxThread<int> thread;
  thread.Post(1);
  EXPECT_TRUE(thread.Pause(1ms));
  EXPECT_THAT(thread.Wait(), Optional(ElementsAre(1)));
  thread.Start([&] { EXPECT_FALSE(thread.Pause(1h)); });
  thread.Stop();
}

TEST(MailboxThreadTest, ALateCallbackFindsTheMailboxClosed) {
  auto thread = std::make_unique<MailboxThread<std::unique_ptr<int>>>();
  const auto mailbox = thread->mailbox();
  thread.reset();
  auto message = std::make_unique<int>(7);
  EXPECT_FALSE(mailbox->Post(std::move(message)));
  EXPECT_NE(message, nullptr);  // it can still be answered
}

}  // namespace
}  // namespace carillon
