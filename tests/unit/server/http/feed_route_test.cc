#include "server/http/feed_route.h"

#include <gmock/gmock.h>

#include "tests/unit/server/http/http_fixture.h"

namespace carillon {
namespace {

using testing::AllOf;
using testing::HasSubstr;

TEST_F(HttpTest, NamesTheSecondsAndChunksThatChangedSinceACursor) {
  RawClient client(port());
  const std::string first = client.Ask("GET", "/v1/changes").body;
  EXPECT_THAT(first, HasSubstr(R"("changed":[],"added":[],"has_gap":true)"));
  const std::size_t begin = std::string_view(R"({"cursor":")").size();
  const std::string cursor = first.substr(begin, first.find('"', begin) - begin);
  const std::uint64_t epoch = now() - kDaySeconds;
  Store(epoch, 0, "{}\n");
  EXPECT_THAT(client.Ask("GET", "/v1/changes?cursor=" + cursor).body,
              AllOf(HasSubstr(fmt::format(R"([{{"from":{},"to":{}}}])", epoch, epoch + 1)),
                    HasSubstr(fmt::format(R"(["{:016x}"])", Hash64(Key(epoch, 0)))),
                    HasSubstr(R"("has_gap":false)")));
  EXPECT_EQ(client.Ask("GET", "/v1/changes?cursor=x").status, 400);
  EXPECT_EQ(client.Ask("GET", "/v1/changes?bucket=").status, 400);
  EXPECT_EQ(client.Ask("GET", "/v1/changes?bucket=none").status, 404);
}

TEST_F(HttpTest, ADeletionChangesTheTokenOfItsHourAndIsListed) {
  RawClient client(port());
  const std::uint64_t epoch = now() - kDaySeconds;
  Store(epoch, 0, "{}\n");
  const std::string before = client.Ask("GET", "/v1/hours").body;
  EXPECT_THAT(before, HasSubstr(fmt::format(R"([{{"epoch":{},"token":")", epoch / 3600 * 3600)));
  EXPECT_THAT(client.Ask("GET", "/v1/hours?from=-1h").body, HasSubstr(R"("hours":[])"));
  const std::string removed = fmt::format(R"("removed":["{}"])", Key(epoch, 0));
  EXPECT_EQ(client.Ask("POST", fmt::format("/v1/seconds/{}-1", epoch), "{" + removed + "}").status,
            201);
  EXPECT_NE(client.Ask("GET", "/v1/hours").body, before);
  EXPECT_THAT(client.Ask("GET", "/v1/seconds?from=-2d&chunks=1").body, HasSubstr(removed));
}

}  // namespace
}  // namespace carillon
