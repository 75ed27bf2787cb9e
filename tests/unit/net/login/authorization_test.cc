#include "net/login/authorization.h"
#include "base/text/base64.h"

#include <gtest/gtest.h>

#include "net/login/token.h"

namespace carillon {
namespace {

TEST(AuthorizationTest, ComesBackAsItWasMade) {
  for (const Credentials& one :
       {Credentials{.user = "ann", .secret = "pa:ss wörd"},
        Credentials{.user = "ann", .secret = ""}, Credentials{.secret = "ct_abc"}}) {
    const auto parsed = ParseAuthorization(AuthorizationOf(one));
    ASSERT_TRUE(parsed.ok());
    EXPECT_EQ(parsed->user, one.user);
    EXPECT_EQ(parsed->secret, one.secret);
  }
  // The example of RFC 7617.
  EXPECT_EQ(AuthorizationOf({.user = "Aladdin", .secret = "open sesame"}),
            "Basic QWxhZGRpbjpvcGVuIHNlc2FtZQ==");
  EXPECT_EQ(ParseAuthorization("basic QWxhZGRpbjpvcGVuIHNlc2FtZQ==")->user, "Aladdin");
}

TEST(AuthorizationTest, RefusesAllElseAndRepeatsNothing) {
  for (const char* wrong : {"", "Basic", "Basic ", "Bearer ", "Basic !!!!", "Basic c2VjcmV0",
                            "Basic OnNlY3JldA==", "Digest secret", "Basic QWxhZGRpbjpvcGVu IHNl"}) {
    const auto parsed = ParseAuthorization(wrong);
    EXPECT_EQ(parsed.status().code(), StatusCode::kInvalidArgument) << wrong;
    EXPECT_EQ(Message(parsed.status()).find("ecret"), std::string::npos) << wrong;
  }
}

TEST(Base64Test, ComesBackWhateverItsLength) {
  std::string bytes;
  for (int i = 0; i < 70; ++i) {
    EXPECT_EQ(FromBase64(ToBase64(bytes)), bytes);
    bytes.push_back(static_cast<char>(i * 37));
  }
  for (const char* wrong : {"a", "ab=c", "====", "YQ", "YQ==YQ==", "YR==", " YQ==", "YQ==\n"}) {
    EXPECT_EQ(FromBase64(wrong), std::nullopt) << wrong;
  }
}

TEST(TokenTest, IsTextForUrlsAndKnownByItsHash) {
  const std::string token = TokenText(std::string(kTokenBytes, '\xff'));
  EXPECT_EQ(token, "ct_" + std::string(42, '_') + "8");
  EXPECT_EQ(HashOfToken("abc")[0], 0xba);  // of FIPS 180-2
  EXPECT_EQ(HashOfToken("abc")[31], 0xad);
}

TEST(TokenTest, IsTakenWithoutWhatSurroundsItInFilesAndVariables) {
  for (const char* text :
       {"ct_a-b", "ct_a-b\n", "ct_a-b\r", " \tct_a-b \r\n", "\357\273\277ct_a-b"}) {
    EXPECT_EQ(TrimToken(text).value_or("refused"), "ct_a-b") << text;
  }
}

TEST(TokenTest, IsRefusedIfNoHeaderCanCarryIt) {
  for (const std::string& text :
       {std::string(" \n"), std::string("ct_a\nb"), std::string("ct_a b"),
        std::string("ct_a\0b", 6), std::string("ct_aü"), std::string("ct_a\x7f"),
        "ct_a" + std::string(kMaxTokenTextBytes, 'b')}) {
    const Status status = TrimToken(text).status();
    EXPECT_EQ(status.code(), StatusCode::kInvalidArgument) << text;
    EXPECT_EQ(Message(status).find("ct_a"), std::string_view::npos);
  }
}

}  // namespace
}  // namespace carillon
