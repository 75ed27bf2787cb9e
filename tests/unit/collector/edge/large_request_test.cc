#include "collector/edge/large_request.h"

#include <gtest/gtest.h>

#include "collector/pipeline/request_check.h"

namespace carillon {
namespace {

// Remembers the size of each request, and answers when it is told to.
class CountingIntake final : public Intake {
 public:
  void Keep(const IntakeRequest& request, std::function<void(Status)> done) override {
    sizes_.push_back(request.events.size());
    deduplicate_seconds_ = request.deduplicate_seconds;
    if (refuses_) return done(ResourceExhausted("full"));
    waiting_.push_back(std::move(done));
  }
  Duration RetryAfter() const override { return {}; }

  std::vector<std::size_t> sizes_;
  std::vector<std::function<void(Status)>> waiting_;
  std::uint64_t deduplicate_seconds_ = 0;
  bool refuses_ = false;
};

class LargeRequestTest : public testing::Test {
 protected:
  void Keep(std::size_t events, std::size_t bytes) {
    json_ = std::string(bytes, 'x');
    request_.deduplicate_seconds = 7;
    request_.events.assign(events, {.bucket = "b", .type = "t", .json = json_});
    KeepInParts(&intake_, request_, [this](const Status& status) {
      ++answers_;
      status_ = status;
    });
  }

  std::string json_;
  IntakeRequest request_;
  CountingIntake intake_;
  int answers_ = 0;
  Status status_;
};

TEST_F(LargeRequestTest, GoesAsItIsWhenItFits) {
  Keep(14, 1u << 20);
  EXPECT_EQ(intake_.sizes_, std::vector<std::size_t>{14});
  intake_.waiting_[0](OkStatus());
  EXPECT_EQ(answers_, 1);
}

TEST_F(LargeRequestTest, IsAnsweredWhenAllPartsAreKept) {
  Keep(30, 1u << 20);
  EXPECT_EQ(intake_.sizes_, (std::vector<std::size_t>{14, 14, 2}));
  EXPECT_EQ(intake_.deduplicate_seconds_, 7u);
  intake_.waiting_[2](OkStatus());
  intake_.waiting_[0](OkStatus());
  EXPECT_EQ(answers_, 0);
  intake_.waiting_[1](OkStatus());
  EXPECT_EQ(answers_, 1);
  EXPECT_TRUE(status_.ok());
}

TEST_F(LargeRequestTest, TellsThatOnePartIsNotKept) {
  Keep(30, 1u << 20);
  intake_.waiting_[1](Unavailable("disk"));
  intake_.waiting_[0](OkStatus());
  intake_.waiting_[2](OkStatus());
  EXPECT_EQ(answers_, 1);
  EXPECT_EQ(status_.code(), StatusCode::kUnavailable);
}

TEST_F(LargeRequestTest, EndsWithThePartThatIsRefused) {
  intake_.refuses_ = true;
  Keep(30, 1u << 20);
  EXPECT_EQ(intake_.sizes_.size(), 1u);
  EXPECT_EQ(answers_, 1);
  EXPECT_EQ(status_.code(), StatusCode::kResourceExhausted);
}

TEST_F(LargeRequestTest, SplitsManySmallEvents) {
  Keep(kMaxRequestEvents + 1, 2);
  EXPECT_EQ(intake_.sizes_, (std::vector<std::size_t>{kMaxRequestEvents, 1}));
}

}  // namespace
}  // namespace carillon
