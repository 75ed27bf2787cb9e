#include "client/security.h"

#include <filesystem>
#include <fstream>

#include <gtest/gtest.h>

#include "base/random.h"
#include "client/client.h"
#include "client/cluster_admin.h"
#include "client/user_admin.h"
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
  EXPECT_EQ(UserAdmin::Connect(options).status().code(), kMissing);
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
  EXPECT_EQ(ClientSecurity::Open({.token = "ct_x"})->authorization(), "Bearer ct_x");
  EXPECT_EQ(ClientSecurity::Open({.user = "Aladdin", .password = "open sesame"})->authorization(),
            "Basic QWxhZGRpbjpvcGVuIHNlc2FtZQ==");
  EXPECT_EQ(ClientSecurity::Open({})->authorization(), "");
  for (const Login& wrong : {Login{.user = "ann"}, Login{.password = "x"},
                             Login{.user = "ann", .password = "x", .token = "ct_x"}}) {
    EXPECT_EQ(ClientSecurity::Open(wrong).status().code(), StatusCode::kInvalidArgument);
  }
}

}  // namespace
}  // namespace carillon
