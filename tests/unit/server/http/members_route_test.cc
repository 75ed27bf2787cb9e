#include "server/http/members_route.h"

#include <gmock/gmock.h>

#include "server/http/tenants_route.h"
#include "server/local/node_runtime.h"
#include "server/query/query_service.h"
#include "tests/unit/server/http/http_fixture.h"

namespace carillon {
namespace {

using testing::HasSubstr;
using testing::Not;

TEST_F(HttpTest, SumsUpWhatEachBucketHolds) {
  NodeRuntime runtime(core_->node(), &core_->clock());
  QueryService queries(core_->node(), &core_->store(), &runtime, core_->self());
  auto server = HttpServer::Start({.address = "127.0.0.1:0"}, core_.get(), &queries, nullptr);
  ASSERT_TRUE(server.ok()) << ToString(server.status());
  RawClient client((*server)->port());
  const std::uint64_t epoch = now();
  Store(epoch - 1, 0, "{\"n\":1}\n{\"n\":2}\n");
  Store(epoch, 0, "{\"n\":3}\n");
  const auto sizes = client.Ask("GET", "/v1/sizes");
  EXPECT_EQ(sizes.status, 200);
  EXPECT_THAT(sizes.body, HasSubstr(R"("events":{"events":3,"raw_bytes":2000,"value_bytes":)"));
  EXPECT_THAT(sizes.body, HasSubstr(fmt::format("\"first\":{}", epoch - 1)));
  EXPECT_THAT(sizes.body, HasSubstr(R"("rollups":{"events":0,)"));
  EXPECT_EQ(sizes.Header("X-Carillon-Partial"), "");
}

TEST_F(HttpTest, SaysHowMembersFare) {
  members_->SetHttpAddress("127.0.0.1:7481");
  RawClient client(port());
  const std::string nodes = client.Ask("GET", "/v1/nodes").body;
  EXPECT_THAT(nodes, HasSubstr(R"([{"name":"node1","http_address":"127.0.0.1:7481",)"));
  EXPECT_THAT(nodes, HasSubstr(R"("disk_full":false,"disk_failed":false,"damaged":0)"));
  EXPECT_THAT(
      client.Ask("GET", "/v1/ring/transfers").body,
      HasSubstr(R"("bytes_left":0,"seconds_left":0.00,"members":[{"name":"node1","error":"",)"));
}

TEST(TenantsRouteTest, ShowsQuotasAsNumbersAndKeysWithoutTheirHashes) {
  TenantSection section;
  section.tenants["shop"] = {.text = "[quota]\nevents_per_second = 100\nbytes_per_day = 5000\n",
                             .changed = StateVersion(7)};
  section.tenants["odd"] = {.text = "quota = [", .changed = StateVersion(8)};
  WriteKeyHash hash{};
  hash[0] = 0xab;
  section.keys[hash] = {.tenant = "shop", .label = "web", .created = 5, .expires = 10};
  const std::string json = TenantsJson(section, 11);
  EXPECT_THAT(json, HasSubstr(R"("quota":{"bytes_per_day":5000,"events_per_second":100})"));
  EXPECT_THAT(json, HasSubstr(R"({"name":"odd","version":8,"quota":{},"keys":[]})"));
  EXPECT_THAT(json, HasSubstr(R"("id":"ab0000000000","tenant":"shop","label":"web")"));
  EXPECT_THAT(json, HasSubstr(R"("state":"expired")"));
  EXPECT_THAT(json, Not(HasSubstr(HexOf(hash))));
}

}  // namespace
}  // namespace carillon
