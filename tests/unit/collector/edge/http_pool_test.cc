#include "collector/edge/http_pool.h"

#include <gmock/gmock.h>

#include <future>

#include "tests/unit/collector/edge/edge_fixture.h"

namespace carillon {
namespace {

using ::testing::IsEmpty;
using ::testing::Not;
using ::testing::SizeIs;

class HttpPoolTest : public EdgeTest {
 protected:
  using Answer = std::future<StatusOr<HttpAnswer>>;

  // One event each.
  std::vector<Answer> Send(HttpPool* pool, int count) {
    std::vector<Answer> answers;
    for (int i = 0; i < count; ++i) {
      const auto answer = std::make_shared<std::promise<StatusOr<HttpAnswer>>>();
      answers.push_back(answer->get_future());
      pool->Send({.method = "POST",
                  .url = fmt::format("http://127.0.0.1:{}/v1/events", port_),
                  .headers = {"Content-Type: application/json"},
                  .body = SharedBytes(Bytes("{\"n\":1}"))},
                 [answer](StatusOr<HttpAnswer> got) { answer->set_value(std::move(got)); });
    }
    return answers;
  }
};

TEST_F(HttpPoolTest, SendsSomeAtOnceAndAllInTheEnd) {
  HttpPool pool({.max_under_way = 2});
  intake_.Hold();
  std::vector<Answer> answers = Send(&pool, 5);
  ASSERT_TRUE(intake_.AwaitHeld(2));
  EXPECT_THAT(intake_.events(), SizeIs(2));
  intake_.Release();
  for (Answer& one : answers) {
    const StatusOr<HttpAnswer> answer = one.get();
    ASSERT_TRUE(answer.ok()) << answer.status();
    EXPECT_EQ(answer->status, 200);
    EXPECT_THAT(answer->body, Not(IsEmpty()));
  }
  EXPECT_THAT(intake_.events(), SizeIs(5));
}

TEST_F(HttpPoolTest, ABodyThatNobodyWantsIsThrownAway) {
  HttpPool pool({.max_answer_bytes = 0});
  const StatusOr<HttpAnswer> answer = Send(&pool, 1)[0].get();
  ASSERT_TRUE(answer.ok()) << answer.status();
  EXPECT_EQ(answer->status, 200);
  EXPECT_THAT(answer->body, IsEmpty());
}

TEST_F(HttpPoolTest, WhatWaitsIsAnsweredWhenItEnds) {
  std::vector<Answer> answers;
  intake_.Hold();
  {
    HttpPool pool({.max_under_way = 1});
    answers = Send(&pool, 3);
    ASSERT_TRUE(intake_.AwaitHeld(1));
  }
  for (Answer& one : answers) EXPECT_EQ(one.get().status().code(), StatusCode::kUnavailable);
  intake_.Release();
}

}  // namespace
}  // namespace carillon
