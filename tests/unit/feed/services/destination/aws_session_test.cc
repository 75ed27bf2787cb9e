#include "feed/services/destination/aws_session.h"

#include <future>

#include <gtest/gtest.h>

namespace carillon {
namespace {

using std::chrono::minutes;
using std::chrono::seconds;

class AwsSessionTest : public testing::Test, public Clock {
 public:
  Instant Now() const override { return Instant(elapsed_); }
  WallTime WallNow() const override { return WallTime(elapsed_); }

 protected:
  // The keys are "1", "2", and so on.
  StatusOr<AwsSettings> Find() {
    ++attempts_;
    if (while_finding_) while_finding_();
    if (is_down_) return FailedPrecondition("down");
    AwsSettings settings{.credentials = {.key_id = std::to_string(++keys_)}};
    if (life_) settings.credentials.expires = WallNow() + *life_;
    return settings;
  }
  std::string KeyAt(Duration time) {
    elapsed_ = time;
    const auto settings = session_.Get();
    return settings.ok() ? settings->credentials.key_id : std::string(Message(settings.status()));
  }

  Duration elapsed_{0};
  std::optional<Duration> life_ = minutes(60);
  bool is_down_ = false;
  int attempts_ = 0;
  int keys_ = 0;
  std::function<void()> while_finding_;
  AwsSession session_{[this] { return Find(); }, this};
};

TEST_F(AwsSessionTest, RenewsAheadOfTheExpiry) {
  EXPECT_EQ(KeyAt(minutes(0)), "1");
  EXPECT_EQ(KeyAt(minutes(44)), "1");
  life_ = minutes(2);
  EXPECT_EQ(KeyAt(minutes(45)), "2");
  EXPECT_EQ(KeyAt(minutes(45) + seconds(59)), "2");
  life_ = std::nullopt;
  EXPECT_EQ(KeyAt(minutes(46)), "3");
  EXPECT_EQ(KeyAt(minutes(100'000)), "3");
}

TEST_F(AwsSessionTest, OldCredentialsServeWhileTheProviderIsDown) {
  EXPECT_EQ(KeyAt(minutes(0)), "1");
  is_down_ = true;
  for (Duration time = minutes(45); time < minutes(60); time += seconds(1)) {
    ASSERT_EQ(KeyAt(time), "1");
  }
  EXPECT_GT(attempts_, 15);
  EXPECT_LT(attempts_, 40);
  EXPECT_EQ(KeyAt(minutes(60)), "down");
  EXPECT_EQ(session_.Get().status().code(), StatusCode::kUnavailable);
  is_down_ = false;
  EXPECT_EQ(KeyAt(minutes(61)), "2");
}

TEST_F(AwsSessionTest, NobodyWaitsForARenewalWhileTheOldCredentialsServe) {
  EXPECT_EQ(KeyAt(minutes(0)), "1");
  while_finding_ = [this] {
    EXPECT_EQ(std::async([this] { return session_.Get(); }).get()->credentials.key_id, "1");
  };
  EXPECT_EQ(KeyAt(minutes(50)), "2");
}

TEST_F(AwsSessionTest, AClockThatIsAheadDoesNotStopRequests) {
  life_ = -minutes(1);
  EXPECT_EQ(KeyAt(seconds(0)), "1");
  EXPECT_EQ(KeyAt(seconds(0)), "1");
  EXPECT_EQ(KeyAt(seconds(5)), "2");
}

TEST_F(AwsSessionTest, ARefusalAsksAgainOnceAMinute) {
  const AwsSettings first = session_.Get().value();
  const AwsSettings second = session_.RenewRefused(first, /*is_denied_read=*/true).value();
  EXPECT_EQ(session_.RenewRefused(first, false), second) << "another thread has renewed them";
  EXPECT_EQ(session_.RenewRefused(second, true), std::nullopt);
  const AwsSettings third = session_.RenewRefused(second, false).value();
  EXPECT_EQ(session_.RenewRefused(third, false), std::nullopt);
  EXPECT_EQ(attempts_, 3);
  elapsed_ = minutes(1);
  is_down_ = true;
  EXPECT_EQ(session_.RenewRefused(third, false), std::nullopt);
  EXPECT_EQ(KeyAt(minutes(1)), "down");
  is_down_ = false;
  EXPECT_EQ(KeyAt(minutes(1) + seconds(5)), "4");
}

}  // namespace
}  // namespace carillon
