#include "net/login/password.h"
#include "base/text/base64.h"

#include <gtest/gtest.h>

namespace carillon {
namespace {

// The user of RFC 7677, whose password is "pencil": as PostgreSQL keeps it.
constexpr char kPencil[] =
    "SCRAM-SHA-256$4096:W22ZaJ0SNY7soEsUEjb6gQ==$"
    "WG5d8oPm3OtcPnkdi4Uo7BkeZkBFzpcXkuLmtbsT4qY=:wfPLwcE6nTWhTAmQ7tl2KeoiWGPlZqQxSrmfPwDl2dU=";

TEST(PasswordTest, IsKeptAsPostgresqlKeepsIt) {
  const std::string salt = *FromBase64("W22ZaJ0SNY7soEsUEjb6gQ==");
  EXPECT_EQ(ToText(StorePassword("pencil", salt)), kPencil);
}

TEST(PasswordTest, OnlyTheRightOneMatches) {
  const auto stored = ParseStoredPassword(kPencil);
  ASSERT_TRUE(stored.ok());
  EXPECT_TRUE(Matches(*stored, "pencil"));
  for (const char* wrong : {"", "Pencil", "pencil ", "pencils"}) {
    EXPECT_FALSE(Matches(*stored, wrong)) << wrong;
  }
}

TEST(PasswordTest, MalformedTextsAreRefusedAndNotRepeated) {
  const std::string good = kPencil;
  for (std::size_t size = 0; size < good.size(); ++size) {
    EXPECT_FALSE(ParseStoredPassword(good.substr(0, size)).ok()) << size;
  }
  for (const char* wrong : {"md5abcdef", "SCRAM-SHA-256$0:c2FsdA==$a:b",
                            "SCRAM-SHA-256$999999999:c2FsdA==$a:b", "SCRAM-SHA-256$4096:$:"}) {
    const auto parsed = ParseStoredPassword(wrong);
    EXPECT_EQ(parsed.status().code(), StatusCode::kInvalidArgument);
    EXPECT_EQ(Message(parsed.status()).find("c2FsdA"), std::string::npos);
  }
  EXPECT_FALSE(ParseStoredPassword(good + "=").ok());
}

TEST(PasswordTest, NewOnesAreNotTooShort) {
  EXPECT_FALSE(CheckNewPassword("1234567").ok());
  EXPECT_TRUE(CheckNewPassword("12345678").ok());
  EXPECT_FALSE(CheckNewPassword(std::string(kMaxPasswordBytes + 1, 'x')).ok());
}

}  // namespace
}  // namespace carillon
