// What a node does with queries while others fill its places or its memory.
#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <memory>
#include <utility>

#include "base/process/budget.h"
#include "base/process/work.h"
#include "server/local/node_runtime.h"
#include "server/query/query_service.h"
#include "tests/unit/server/http/http_fixture.h"

namespace carillon {
namespace {

class QueryOverloadTest : public HttpTest {
 protected:
  static constexpr char kSql[] =
      "SELECT page, count(*) FROM events WHERE time > '-1h' GROUP BY 1 LIMIT 9";

  void SetUp() override {
    HttpTest::SetUp();
    QueryOptions options{.max_queries = 2};
    options.limits.budget = memory_;
    runtime_ = std::make_unique<NodeRuntime>(core_->node(), &core_->clock());
    queries_ = std::make_unique<QueryService>(core_->node(), &core_->store(), runtime_.get(),
                                              core_->self(), options);
  }
  void TearDown() override {
    end_.set_value();
    queries_.reset();
    runtime_.reset();
    HttpTest::TearDown();
  }

  // Starts a query that stays in its check of access until the test ends.
  void OccupyPlace() {
    const auto stay = [ended = ended_](const auto& /*bucket*/, const auto& /*view*/) {
      ended.wait();
      return Cancelled("the test has ended");
    };
    queries_->Ask({.sql = kSql, .may_read = stay}, {}, [](const auto& /*answer*/) {});
  }

  // Asks from a thread of this kind.
  StatusCode AskAs(WorkKind kind, const QueryRequest& request = {.sql = kSql}) {
    const auto code = std::make_shared<std::promise<StatusCode>>();
    std::future<StatusCode> result = code->get_future();
    StartThread(kind, "asker", [&] {
      queries_->Ask(request, {},
                    [code](const auto& answer) { code->set_value(answer.status().code()); });
    }).join();
    return result.get();
  }

  int AttemptsOfQueryThatLacksMemory() {
    std::atomic<int> attempts = 0;
    const auto refuse = [&](const auto& /*bucket*/, const auto& /*view*/) {
      ++attempts;
      return ResourceExhausted("no memory");
    };
    EXPECT_EQ(AskAs(WorkKind::kRequests, {.sql = kSql, .may_read = refuse}),
              StatusCode::kResourceExhausted);
    return attempts;
  }

  std::shared_ptr<Budget> memory_ = std::make_shared<Budget>(Budget::Options{.limit = 64 << 20});
  std::promise<void> end_;
  std::shared_future<void> ended_ = end_.get_future().share();
  std::unique_ptr<NodeRuntime> runtime_;
  std::unique_ptr<QueryService> queries_;
};

TEST_F(QueryOverloadTest, AlertsRunWhileClientsFillAllPlaces) {
  OccupyPlace();
  OccupyPlace();
  EXPECT_EQ(AskAs(WorkKind::kRequests), StatusCode::kResourceExhausted);
  EXPECT_EQ(AskAs(WorkKind::kFollowers), StatusCode::kOk);
}

TEST_F(QueryOverloadTest, ANodeWithFreeMemoryStartsASecondAttempt) {
  OccupyPlace();
  EXPECT_GT(AttemptsOfQueryThatLacksMemory(), 1);
}

TEST_F(QueryOverloadTest, AFullNodeStartsNoSecondAttempt) {
  OccupyPlace();
  Lease of_others(memory_);
  ASSERT_TRUE(of_others.Resize(memory_->limit() / 2).ok());
  EXPECT_EQ(AttemptsOfQueryThatLacksMemory(), 1);
}

}  // namespace
}  // namespace carillon
