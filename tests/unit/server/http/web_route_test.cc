#include "server/http/web_route.h"

#include <gmock/gmock.h>

#include "tests/unit/server/http/http_fixture.h"

namespace carillon {
namespace {

using testing::AllOf;
using testing::HasSubstr;
using testing::Not;

constexpr char kBrowser[] = "Accept: text/html,application/xhtml+xml,*/*;q=0.8\r\n";

TEST(TakesGzipTest, ReadsTheHeaderAsBrowsersAndProxiesWriteIt) {
  for (const char* header : {"gzip", "gzip, deflate, br", "br;q=1.0, gzip;q=0.8", "deflate,gzip"}) {
    EXPECT_TRUE(TakesGzip(header)) << header;
  }
  for (const char* header : {"", "identity", "br", "gzip;q=0", "gzip; q=0.0, br", "xgzip"}) {
    EXPECT_FALSE(TakesGzip(header)) << header;
  }
}

TEST_F(HttpTest, ServesTheDashboardToBrowsersAndAListToOthers) {
  RawClient client(port());
  const auto page = client.Ask("GET", "/", "", kBrowser);
  EXPECT_EQ(page.status, 200);
  EXPECT_EQ(page.Header("Content-Type"), "text/html; charset=utf-8");
  EXPECT_THAT(page.body, HasSubstr("<noscript>"));
  EXPECT_THAT(page.Header("Content-Security-Policy"), HasSubstr("default-src 'none'"));
  EXPECT_EQ(page.Header("Referrer-Policy"), "no-referrer");
  EXPECT_THAT(client.Ask("GET", "/").body, HasSubstr("/v1/events "));
}

TEST_F(HttpTest, ServesEachFileOfTheDashboardWithItsType) {
  RawClient client(port());
  EXPECT_EQ(client.Ask("GET", "/mark.svg").Header("Content-Type"), "image/svg+xml");
  for (const WebFile& file : WebFiles()) {
    EXPECT_EQ(client.Ask("GET", file.path).body, file.bytes) << file.path;
  }
  EXPECT_EQ(client.Ask("GET", "/lib/../mark.svg").status, 404);
  EXPECT_EQ(client.Ask("POST", "/mark.svg").status, 405);
}

// So that the first paint waits for one file and not for thirty.
TEST_F(HttpTest, ServesThePageWithItsScriptAndStyles) {
  RawClient client(port());
  const auto page = client.Ask("GET", "/", "", kBrowser);
  EXPECT_THAT(page.body, HasSubstr("Waiting for the first event"));  // of a page imported late
  EXPECT_THAT(page.body, Not(HasSubstr("import{")));
  EXPECT_THAT(page.body, Not(HasSubstr("import(")));
  EXPECT_THAT(page.body, HasSubstr("--ground:"));
  EXPECT_THAT(page.body, Not(HasSubstr("@import")));
  // Nothing else that looks like a script runs.
  EXPECT_THAT(page.Header("Content-Security-Policy"),
              AllOf(HasSubstr("script-src 'sha256-"), HasSubstr("style-src 'sha256-"),
                    Not(HasSubstr("unsafe"))));
}

TEST_F(HttpTest, PacksFilesForThoseWhoTakeGzip) {
  RawClient client(port());
  const auto packed = client.Ask("GET", "/index.html", "", "Accept-Encoding: gzip, br\r\n");
  EXPECT_EQ(packed.Header("Content-Encoding"), "gzip");
  EXPECT_THAT(packed.Header("Vary"), HasSubstr("Accept-Encoding"));
  EXPECT_EQ(packed.body.substr(0, 2), "\x1f\x8b");
  EXPECT_LT(packed.body.size(), client.Ask("GET", "/index.html").body.size() / 2);
}

TEST_F(HttpTest, SendsAFileOnlyOnceToABrowserThatKeepsIt) {
  RawClient client(port());
  const auto first = client.Ask("GET", "/index.html");
  EXPECT_EQ(first.Header("Cache-Control"), "no-cache");
  const std::string kept = fmt::format("If-None-Match: \"other\", {}\r\n", first.Header("ETag"));
  const auto again = client.Ask("GET", "/index.html", "", kept);
  EXPECT_EQ(again.status, 304);
  EXPECT_EQ(again.body, "");
  EXPECT_EQ(again.Header("ETag"), first.Header("ETag"));
  EXPECT_THAT(again.head, Not(HasSubstr("Content-Length")));
  EXPECT_EQ(client.Ask("GET", "/index.html", "", "If-None-Match: \"other\"\r\n").status, 200);
}

}  // namespace
}  // namespace carillon
