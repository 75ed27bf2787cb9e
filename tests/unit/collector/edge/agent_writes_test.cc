#include "collector/edge/agent_writes.h"

#include <gmock/gmock.h>

#include <optional>
#include <set>
#include <vector>

#include "tests/sim/support/simulated_clock.h"
#include "tests/unit/collector/pipeline/recording_store.h"

namespace carillon {
namespace {

constexpr std::uint64_t kNow = 1'700'000'000;

class AgentWritesTest : public testing::Test, public ChunkIntake {
 public:
  void KeepChunk(const PackedChunk& chunk, std::function<void(Status)> done) override {
    EXPECT_EQ(chunk.ack.level, chunk.is_sealed_by_sender ? AckLevel::kStored : AckLevel::kLocal);
    spooled_.push_back(std::move(done));
  }

 protected:
  using Answer = std::shared_ptr<std::optional<StatusCode>>;

  AgentWritesTest() {
    store_.BeforeCommit([this](const Commit& commit) {
      passed_ = commit;
      return OkStatus();
    });
  }

  Answer Put(std::uint64_t number, std::string_view tenant = "acme", bool seals = true) {
    Answer answer = std::make_shared<std::optional<StatusCode>>();
    writes_.KeepChunk({.tenant = tenant,
                       .bucket = "events",
                       .info = {.key = {Epoch(kNow), "1", "cell0", "WEB", "", number}},
                       .is_sealed_by_sender = seals},
                      [answer](const Status& status) { *answer = status.code(); });
    return answer;
  }
  StatusCode Pass(const std::string& json, const std::string& tenant_name = "acme",
                  const TenantKey* key = nullptr) {
    Tenant tenant;
    tenant.name = tenant_name;
    tenant.bucket = "own";
    StatusCode code = StatusCode::kUnknown;
    writes_.PassSeal(tenant, key, json, [&](const Status& status) { code = status.code(); });
    return code;
  }
  static std::string Json(std::string_view name, std::uint64_t marks = 0, std::string dc = "1") {
    return AgentSealJson({.dc = std::move(dc), .seal = SealOf(name, Epoch(kNow + 5), marks)});
  }
  void Wait() {
    clock_.Advance(AgentWrites::kPatience / std::chrono::seconds(1));
    writes_.Tick();
  }

  SimulatedClock clock_{kNow};
  RecordingStore store_;
  Commit passed_;
  std::vector<std::function<void(Status)>> spooled_;
  AgentWrites writes_{this, &store_, &clock_, "1"};
};

TEST_F(AgentWritesTest, ARepeatWaitsForTheChunkThatIsSpooled) {
  const Answer first = Put(1);
  Wait();
  EXPECT_EQ(*first, StatusCode::kDeadlineExceeded);
  const Answer second = Put(1);
  EXPECT_EQ(*second, std::nullopt);
  ASSERT_EQ(spooled_.size(), 1U);
  spooled_[0](OkStatus());
  EXPECT_EQ(*second, StatusCode::kOk);
}

TEST_F(AgentWritesTest, ADeadLetterIsNotSpooledAgain) {
  Put(1);
  Wait();
  spooled_[0](MakeStatus(StatusCode::kAborted, "a dead letter"));
  EXPECT_EQ(*Put(1), StatusCode::kOk);
  EXPECT_EQ(spooled_.size(), 1U);
}

TEST_F(AgentWritesTest, AStuckTenantIsRefusedAlone) {
  for (std::size_t i = 0; i < AgentWrites::kMaxOverdue; ++i) Put(i);
  Wait();
  EXPECT_EQ(*Put(1000), StatusCode::kResourceExhausted);
  EXPECT_EQ(*Put(1000, "other"), std::nullopt);
  EXPECT_EQ(*Put(1000, "acme", /*seals=*/false), std::nullopt);
}

TEST_F(AgentWritesTest, AStopEndsAllRequests) {
  const Answer waiting = Put(1);
  writes_.Stop(Duration(0));
  EXPECT_EQ(*waiting, StatusCode::kDeadlineExceeded);
  EXPECT_EQ(*Put(2), StatusCode::kUnavailable);
  EXPECT_EQ(Pass(Json("web7")), StatusCode::kUnavailable);
}

TEST_F(AgentWritesTest, ASealStaysInTheTenantsBucketAndInThePast) {
  ASSERT_EQ(Pass(Json("web7", Seal::kOfAllBuckets | Seal::kLeaves)), StatusCode::kOk);
  EXPECT_EQ(passed_.bucket, "own");
  EXPECT_THAT(passed_.seal->name, testing::StartsWith("agent.acme.web7."));
  EXPECT_FALSE(passed_.seal->of_all_buckets());
  EXPECT_TRUE(passed_.seal->leaves());
  EXPECT_EQ(passed_.seal->epoch, Epoch(kNow - 1));
}

TEST_F(AgentWritesTest, EachTenantAndKeyHasWritersOfItsOwn) {
  TenantKey key;
  key.hash = HashOf("wk_1");
  std::set<std::string> names;
  const auto add = [&](const std::string& name, const std::string& tenant, const TenantKey* with) {
    ASSERT_EQ(Pass(Json(name), tenant, with), StatusCode::kOk);
    names.insert(passed_.seal->name);
  };
  add("b.c", "a", nullptr);
  add("b.c", "a", nullptr);
  add("c", "a.b", nullptr);
  add("b.c", "a", &key);
  add(passed_.seal->name, "a", nullptr);
  add(std::string(kMaxNameBytes, 'x'), "a", nullptr);
  EXPECT_EQ(names.size(), 5U);
}

TEST_F(AgentWritesTest, AMalformedSealIsRefused) {
  for (const std::string& json : {std::string(), std::string("[]"), std::string("{}"), Json("a/b"),
                                  Json("web7", 0, "2"), Json(std::string(2000, 'x'))}) {
    EXPECT_EQ(Pass(json), StatusCode::kInvalidArgument) << json;
  }
  EXPECT_FALSE(passed_.seal.has_value());
}

}  // namespace
}  // namespace carillon
