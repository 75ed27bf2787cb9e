#include "client/transport/security.h"

#include <filesystem>
#include <fstream>

#include <gtest/gtest.h>

#include "base/random.h"
#include "client/admin/admin_calls.h"
#include "client/admin/cluster_admin.h"
#include "client/client.h"
#include "net/tls/authority.h"

namespace carillon {
namespace {

class SecurityTest : public testing::Test {
 protected:
  SecurityTest() : folder_(std::filesystem::temp_directory_path() / ToString(RandomUuid())) {
    std::filesystem::create_directory(folder_);
  }
  ~SecurityTest() override { std::filesystem::remove_all(folder_); }

  void WriteAuthority(const std::string& name) const {
    std::ofstream(folder_ / "ca.crt") << MakeAuthority({.name = name, .days = 1})->certificate;
  }

  const std::filesystem::path folder_;
};

TEST_F(SecurityTest, NobodyConnectsWithoutTheCertificatesHeNames) {
  const ClientOptions options{.endpoints = {"127.0.0.1:1"}, .login = {.certs = folder_}};
  constexpr StatusCode kMissing = StatusCode::kFailedPrecondition;
  EXPECT_EQ(Client::Connect(options).status().code(), kMissing);
  EXPECT_EQ(ClusterAdmin::Connect(options).status().code(), kMissing);
  EXPECT_EQ(AdminCalls::Open(options).status().code(), kMissing);
}

TEST_F(SecurityTest, NewConnectionsHaveTheCertificatesOfNow) {
  WriteAuthority("one");
  const auto security = ClientSecurity::Open({.certs = folder_});
  ASSERT_TRUE(security.ok()) << ToString(security.status());
  const FrameSecurity frames = security->ForFrames();
  const auto before = frames.tls();
  EXPECT_EQ(frames.tls(), before);
  WriteAuthority("another");
  EXPECT_NE(frames.tls(), before);
}

TEST_F(SecurityTest, ALoginIsAPasswordOrAToken) {
  EXPECT_EQ(ClientSecurity::Open({.token = "ct_x\r\n"})->authorization(), "Bearer ct_x");
  EXPECT_EQ(ClientSecurity::Open({.user = "Aladdin", .password = "open sesame"})->authorization(),
            "Basic QWxhZGRpbjpvcGVuIHNlc2FtZQ==");
  EXPECT_EQ(ClientSecurity::Open({})->authorization(), "");
  for (const Login& wrong :
       {Login{.user = "ann"}, Login{.password = "x"},
        Login{.user = "ann", .password = "x", .token = "ct_x"}, Login{.token = "ct_x\ny"},
        Login{.token = "ct_x", .token_file = "file"}, Login{.token_file = folder_ / "missing"}}) {
    EXPECT_EQ(ClientSecurity::Open(wrong).status().code(), StatusCode::kInvalidArgument);
  }
}

TEST_F(SecurityTest, ATokenFileIsReadAgainAndOnlyATokenReplacesItsToken) {
  const std::filesystem::path path = folder_ / "token";
  std::ofstream(path) << "ct_one\r\nissued on Monday\n";
  Instant now;
  const auto file = TokenFile::Open(path, now).value();
  const auto later = [&] { return file->Token(now += TokenFile::kRereadAfter); };
  std::ofstream(path) << "ct_two";
  EXPECT_EQ(file->Token(now), "ct_one");
  EXPECT_EQ(later(), "ct_two");
  for (const char* text : {"", "\n", "no token"}) {
    std::ofstream(path) << text;
    EXPECT_EQ(later(), "ct_two") << text;
    EXPECT_EQ(TokenFile::Open(path, now).status().code(), StatusCode::kInvalidArgument);
  }
  std::filesystem::remove(path);
  EXPECT_EQ(later(), "ct_two");
  std::ofstream(path) << "\nct_three\n";
  EXPECT_EQ(later(), "ct_three");
}

}  // namespace
}  // namespace carillon
