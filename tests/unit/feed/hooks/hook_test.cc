#include "feed/hooks/hook.h"

#include <gtest/gtest.h>

#include "feed/hooks/allowed_hosts.h"
#include "feed/hooks/delivered.h"

namespace carillon {
namespace {

Hook SomeHook() {
  return {
      .name = "alarm", .url = "http://127.0.0.1:9000/in?a=\"b\"", .types = "web,api", .since = 7};
}

TEST(HookTest, IsReadAsItWasWritten) {
  const auto read = DecodeHook(EncodeHook(SomeHook()));
  ASSERT_TRUE(read.ok());
  EXPECT_EQ(*read, SomeHook());
  EXPECT_EQ(DecodeHook("{\"name\":1}").status().code(), StatusCode::kDataLoss);
}

TEST(HookTest, WantsItsTypes) {
  EXPECT_TRUE(SomeHook().Wants("api"));
  EXPECT_FALSE(SomeHook().Wants("ap"));
  EXPECT_TRUE(Hook().Wants("any"));
}

TEST(HookTest, CallsNobodyElseByDefault) {
  const auto check = [](std::string url) {
    Hook hook = SomeHook();
    hook.url = std::move(url);
    return Validate(hook).ok() && AllowedHosts().Check(hook.url).ok();
  };
  EXPECT_TRUE(check("http://127.0.0.1:9000"));
  EXPECT_TRUE(check("http://localhost/x"));
  EXPECT_TRUE(check("http://[::1]:9000/x"));
  for (const char* url :
       {"http://example.com/", "http://127.0.0.1@example.com/", "ftp://127.0.0.1/",
        "http://169.254.169.254/", "http://127.0.0.1.example.com:80/", "", "x"}) {
    EXPECT_FALSE(check(url)) << url;
  }
}

TEST(HookTest, RefusesAnAddressThatHidesTheSecond) {
  Hook hook = SomeHook();
  hook.url += "#part";
  EXPECT_EQ(Validate(hook).code(), StatusCode::kInvalidArgument);
}

TEST(HookTest, TakesOnlyEventsOfAnAnswer) {
  EXPECT_EQ(*EventsOfAnswer("\xef\xbb\xbf{\"a\": 1}\r\n\r\n{}"), "{\"a\": 1}\n{}\n");
  EXPECT_EQ(*EventsOfAnswer(" \n"), "");
  for (const char* line : {"OK", "[{}]", "{\"a\":NaN}", "{\"a\":\"\xe9\"}", "{\n}"}) {
    EXPECT_EQ(Message(EventsOfAnswer(std::string("{}\n") + line).status()),
              "line 2 of the response is not a JSON object");
  }
}

TEST(DeliveredTest, KnowsWhatHasChanged) {
  Delivered delivered(7200);
  delivered.Add(7201, 5);
  delivered.PutOff(7202, "HTTP 400 \"no\"");
  delivered.AdvanceTo(7300);
  delivered.trouble = "refused";
  const auto read = Delivered::Decode(delivered.Encode());
  ASSERT_TRUE(read.ok());
  EXPECT_TRUE(read->Has(7201, 5));
  EXPECT_FALSE(read->Has(7201, 6));
  EXPECT_FALSE(read->Has(7202, 5));
  EXPECT_EQ(read->put_off(), delivered.put_off());
  EXPECT_EQ(read->end(), 7300u);
  EXPECT_EQ(read->trouble, "refused");
  EXPECT_EQ(Delivered::Decode("[]").status().code(), StatusCode::kDataLoss);
}

}  // namespace
}  // namespace carillon
