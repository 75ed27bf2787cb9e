#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <openssl/conf.h>
#include <openssl/ssl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <numeric>
#include <utility>

#include "base/random.h"
#include "net/tls/authority.h"
#include "net/tls/certificate_watch.h"
#include "net/tls/tls_door.h"
#include "net/tls/tls_stream.h"

namespace carillon {
namespace {

using testing::HasSubstr;

using Context = std::shared_ptr<const TlsContext>;

class TlsTest : public testing::Test {
 protected:
  TlsTest() : folder_(std::filesystem::temp_directory_path() / ToString(RandomUuid())) {
    std::filesystem::create_directory(folder_);
    authority_ = *MakeAuthority({.name = "test", .days = 1});
    Write("ca.crt", authority_.certificate);
  }
  ~TlsTest() override {
    std::filesystem::remove_all(folder_);
    for (const int one : ends_) ::close(one);
  }

  void Write(const std::string& name, const std::string& text) const {
    std::ofstream(folder_ / name) << text;
  }
  void Issue(const KeyPair& authority, const std::string& file, const std::string& name,
             const std::vector<std::string>& hosts, int days = 1) const {
    const auto made = MakeCertificate(authority, {.name = name, .hosts = hosts, .days = days});
    ASSERT_TRUE(made.ok()) << ToString(made.status());
    Write(file + ".crt", made->certificate);
    Write(file + ".key", made->key);
  }
  Context ContextOf(const std::string& name) const {
    return *TlsContext::Load(*TlsPathsIn(folder_, name));
  }

  // Shakes hands until both ends have a result.
  void ShakeHands(TlsStream* server, TlsStream* client) {
    server_said_ = client_said_ = TlsStream::Wait::kReadable;
    for (int i = 0; i < 20; ++i) {
      const auto goes_on = [](const auto& said) {
        return said.ok() && *said != TlsStream::Wait::kNothing;
      };
      if (goes_on(client_said_)) client_said_ = client->ShakeHands();
      if (goes_on(server_said_)) server_said_ = server->ShakeHands();
    }
  }
  void Connect(const Context& server, const Context& client, const std::string& host) {
    ASSERT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends_), 0);
    server_ = TlsStream::Accept(server, ends_[0]);
    client_ = TlsStream::Connect(client, ends_[1], host);
    ShakeHands(server_.get(), client_.get());
  }

  // The client sends pieces of these sizes. Once Send has reported them all, it is called no more.
  void ExpectToArrive(const std::vector<std::size_t>& sizes) {
    std::string wanted(std::accumulate(sizes.begin(), sizes.end(), std::size_t{0}), '\0');
    for (std::size_t i = 0; i < wanted.size(); ++i) wanted[i] = static_cast<char>(i % 251);
    std::vector<iovec> left;
    char* next = wanted.data();
    for (const std::size_t size : sizes) left.push_back({std::exchange(next, next + size), size});
    std::string got;
    std::vector<char> buffer(70'000);
    while (!left.empty() || got.size() < wanted.size()) {
      ssize_t sent = left.empty() ? 0 : client_->Send(left.data(), left.size());
      ASSERT_TRUE(sent >= 0 || errno == EAGAIN);
      while (sent > 0) {
        const std::size_t part = std::min<std::size_t>(left[0].iov_len, sent);
        left[0] = {static_cast<char*>(left[0].iov_base) + part, left[0].iov_len - part};
        if (left[0].iov_len == 0) left.erase(left.begin());
        sent -= static_cast<ssize_t>(part);
      }
      const ssize_t came = server_->Receive(buffer.data(), buffer.size());
      if (came > 0) got.append(buffer.data(), came);
      ASSERT_FALSE(came <= 0 && left.empty() && got.size() < wanted.size()) << "bytes are stuck";
    }
    EXPECT_TRUE(got == wanted);
  }

  const std::filesystem::path folder_;
  KeyPair authority_;
  int ends_[2] = {-1, -1};
  std::unique_ptr<TlsStream> server_;
  std::unique_ptr<TlsStream> client_;
  StatusOr<TlsStream::Wait> server_said_ = TlsStream::Wait::kReadable;
  StatusOr<TlsStream::Wait> client_said_ = TlsStream::Wait::kReadable;
};

TEST_F(TlsTest, TheSystemsMinimumVersionIsRaisedButNeverLowered) {
  Issue(authority_, "node", "node:n1", {"n1"});
  ASSERT_EQ(::OPENSSL_init_ssl(OPENSSL_INIT_LOAD_CONFIG, nullptr), 1);  // or it would replace ours
  const auto minimum_under = [this](const std::string& configured) {
    Write("openssl.cnf",
          "openssl_conf = init\n[init]\nssl_conf = ssl\n[ssl]\nsystem_default = rules\n"
          "[rules]\nMinProtocol = " +
              configured);
    EXPECT_EQ(::CONF_modules_load_file((folder_ / "openssl.cnf").c_str(), nullptr, 0), 1);
    const std::unique_ptr<SSL, decltype(&::SSL_free)> ssl(ContextOf("node")->Accept(-1),
                                                          &::SSL_free);
    return ::SSL_get_min_proto_version(ssl.get());
  };
  EXPECT_EQ(minimum_under("TLSv1.3"), TLS1_3_VERSION);
  EXPECT_EQ(minimum_under("TLSv1"), TLS1_2_VERSION);
  EXPECT_EQ(minimum_under("None"), TLS1_2_VERSION);  // last, as it stays in force in this process
}

TEST_F(TlsTest, BothEndsLearnWhoTheOtherIs) {
  Issue(authority_, "node", "node:n1", {"n1.example", "10.0.0.1"});
  Issue(authority_, "user", "user:ann", {});
  for (const char* host : {"n1.example", "10.0.0.1"}) {
    Connect(ContextOf("node"), ContextOf("user"), host);
    ASSERT_TRUE(client_said_.ok()) << ToString(client_said_.status());
    ASSERT_TRUE(server_said_.ok()) << ToString(server_said_.status());
    EXPECT_EQ(server_->peer(), "user:ann");
    EXPECT_EQ(client_->peer(), "node:n1");
  }
}

TEST_F(TlsTest, WhatIsSentInPiecesArrives) {
  Issue(authority_, "node", "node:n1", {"n1"});
  Connect(ContextOf("node"), ContextOf("nobody"), "n1");
  ASSERT_TRUE(client_said_.ok()) << ToString(client_said_.status());
  EXPECT_EQ(server_->peer(), "");
  ExpectToArrive({100, 300'000, 20});
}

// The socket takes a few kilobytes at a time, so most calls of Send end with records left over.
TEST_F(TlsTest, PiecesOfAnySizeArriveThroughASocketThatIsOftenFull) {
  Issue(authority_, "node", "node:n1", {"n1"});
  Connect(ContextOf("node"), ContextOf("nobody"), "n1");
  const int small = 4096;
  ASSERT_EQ(::setsockopt(ends_[1], SOL_SOCKET, SO_SNDBUF, &small, sizeof small), 0);
  const std::vector<std::size_t> kinds = {1, 20, 5000, 16'383, 16'384, 16'385, 147'456, 200'000};
  Random random(1);
  for (int round = 0; round < 30; ++round) {
    std::vector<std::size_t> sizes(1 + random.Below(8));
    for (std::size_t& size : sizes) size = kinds[random.Below(kinds.size())];
    ExpectToArrive(sizes);
  }
}

TEST_F(TlsTest, RecordsThatWereReceivedTogetherArePending) {
  Issue(authority_, "node", "node:n1", {"n1"});
  Connect(ContextOf("node"), ContextOf("nobody"), "n1");
  char byte = 'x';
  const iovec piece{&byte, 1};
  for (int i = 0; i < 2; ++i) ASSERT_EQ(client_->Send(&piece, 1), 1);
  EXPECT_EQ(server_->Receive(&byte, 1), 1);
  EXPECT_EQ(::recv(ends_[0], &byte, 1, MSG_PEEK), -1) << "one receive took both records";
  EXPECT_TRUE(server_->HasPending());
  EXPECT_EQ(server_->Receive(&byte, 1), 1);
  EXPECT_FALSE(server_->HasPending());
}

TEST_F(TlsTest, SendingToAnEndThatIsGoneFails) {
  Issue(authority_, "node", "node:n1", {"n1"});
  Connect(ContextOf("node"), ContextOf("nobody"), "n1");
  ASSERT_EQ(::shutdown(ends_[0], SHUT_RDWR), 0);
  char byte = 'x';
  const iovec piece{&byte, 1};
  EXPECT_EQ(client_->Send(&piece, 1), -1);
  EXPECT_EQ(errno, ECONNRESET);
}

TEST_F(TlsTest, NoOtherCertificateIsBelieved) {
  const KeyPair stranger = *MakeAuthority({.name = "stranger", .days = 1});
  Issue(stranger, "foreign", "node:n1", {"n1"});
  Issue(authority_, "node", "node:n1", {"n1"});
  Issue(authority_, "old", "node:n1", {"n1"}, 0);  // good for no time at all
  Issue(authority_, "user", "user:ann", {"n1"});
  const std::tuple<const char*, const char*> servers[] = {
      {"foreign", "n1"}, {"node", "n2"}, {"old", "n1"}};
  for (const auto& [server, host] : servers) {
    Connect(ContextOf(server), ContextOf("user"), host);
    EXPECT_EQ(client_said_.status().code(), StatusCode::kUnauthenticated) << server << " " << host;
  }
  Connect(ContextOf("node"), ContextOf("foreign"), "n1");
  EXPECT_EQ(server_said_.status().code(), StatusCode::kUnauthenticated);
}

TEST_F(TlsTest, WhoSpeaksNoTlsIsKnownForIt) {
  ASSERT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends_), 0);
  client_ = TlsStream::Connect(ContextOf("nobody"), ends_[1], "n1");
  constexpr char kHttp[] = "\0\0\0\4\0\0\0\0\0";  // as a server of HTTP/2 begins
  ASSERT_GT(::send(ends_[0], kHttp, sizeof kHttp, 0), 0);
  EXPECT_EQ(client_->ShakeHands().status().code(), StatusCode::kUnimplemented);
}

TEST_F(TlsTest, AFolderSaysWhatItLacks) {
  EXPECT_EQ(TlsPathsIn(folder_ / "none", "node").status().code(), StatusCode::kFailedPrecondition);
  Issue(authority_, "node", "node:n1", {"n1"});
  EXPECT_FALSE(TlsPathsIn(folder_, "node")->certificate.empty());
  std::filesystem::remove(folder_ / "node.key");
  const Status status = TlsPathsIn(folder_, "node").status();
  EXPECT_NE(Message(status).find("node.key is missing"), std::string::npos) << Message(status);
  EXPECT_TRUE(TlsPathsIn(folder_, "user")->certificate.empty());
}

TEST_F(TlsTest, CertificatesAreReadAgainWhenTheyChange) {
  Issue(authority_, "node", "node:n1", {"n1"});
  const auto files = TlsFiles::Open(*TlsPathsIn(folder_, "node"));
  ASSERT_TRUE(files.ok());
  EXPECT_FALSE(*(*files)->ReloadIfChanged());
  const Context before = (*files)->Current();
  Write("node.crt", "no certificate");
  EXPECT_EQ((*files)->ReloadIfChanged().status().code(), StatusCode::kInvalidArgument);
  EXPECT_EQ((*files)->Current(), before);
  Issue(authority_, "node", "node:n2", {"n1"});
  EXPECT_TRUE(*(*files)->ReloadIfChanged());
  Connect((*files)->Current(), ContextOf("nobody"), "n1");
  EXPECT_EQ(client_->peer(), "node:n2");
}

class MovedClock final : public Clock {
 public:
  Instant Now() const override { return SystemClock().Now(); }
  WallTime WallNow() const override { return SystemClock().WallNow() + ahead; }
  Duration ahead{0};
};

class CertificateWatchTest : public TlsTest {
 protected:
  CertificateWatchTest() {
    authority_ = *RenewAuthority(authority_, 100);
    Write("ca.crt", authority_.certificate);
  }
  void Open() {
    const CertificateRole role{.is_server = true, .is_client = true, .is_node = true, .host = "n1"};
    files_ = TlsFiles::Open(*TlsPathsIn(folder_, "node"), role, &clock_).value();
    watch_.emplace(files_.get(), 28, &clock_);
  }
  // "KIND: TEXT" of each finding, without the directory.
  std::string Poll() {
    watch_->Poll();
    std::string text;
    for (const auto& one : watch_->Findings()) text += one.kind.name() + ": " + one.text + "\n";
    const std::string directory = folder_.string() + "/";
    for (std::size_t at = 0; (at = text.find(directory)) != std::string::npos;) {
      text.erase(at, directory.size());
    }
    return text;
  }

  MovedClock clock_;
  std::unique_ptr<TlsFiles> files_;
  std::optional<CertificateWatch> watch_;
};

TEST_F(CertificateWatchTest, WarnsWeeksAheadAndThenNamesTheEnd) {
  Issue(authority_, "node", "node:n1", {"n1"}, 40);
  Open();
  EXPECT_EQ(Poll(), "");
  clock_.ahead = std::chrono::days(12) + std::chrono::hours(1);
  EXPECT_THAT(Poll(),
              HasSubstr("certificate_expires: the certificate node.crt expires in 27 days"));
  clock_.ahead = std::chrono::days(40);
  EXPECT_THAT(Poll(), HasSubstr("certificate_expired: the certificate node.crt expired at 2"));
  Issue(authority_, "node", "node:n1", {"n1"}, 200);
  EXPECT_EQ(Poll(), "");
  clock_.ahead = std::chrono::days(90) + std::chrono::hours(1);
  EXPECT_THAT(Poll(), HasSubstr("the CA certificate 'test' in ca.crt expires in 9 days"));
  Write("ca.crt", RenewAuthority(authority_, 300)->certificate);
  EXPECT_EQ(Poll(), "");
}

TEST_F(CertificateWatchTest, AuthoritiesOutsideOurChainMayExpire) {
  Issue(authority_, "node", "node:n1", {"n1"}, 40);
  Write("ca.crt", MakeAuthority({.name = "test", .days = 0})->certificate + authority_.certificate);
  Open();
  EXPECT_EQ(Poll(), "");
}

TEST_F(CertificateWatchTest, RefusesEachRenewalThatIsWorseAndTriesAgain) {
  Issue(authority_, "node", "node:n1", {"n1"}, 40);
  Open();
  const Context before = files_->Current();
  const auto expect_refusal = [&](const char* cause) {
    const std::string findings = Poll();
    EXPECT_THAT(findings, testing::StartsWith("certificate_not_reloaded: "));
    EXPECT_THAT(findings, HasSubstr(cause));
    EXPECT_EQ(files_->Current(), before) << cause;
  };
  Issue(authority_, "node", "node:n1", {"n2"}, 40);
  expect_refusal("node.crt is not valid for the host n1 in `advertise`");
  Issue(authority_, "node", "user:n1", {"n1"}, 40);
  expect_refusal("has the name 'user:n1'");
  Issue(authority_, "node", "node:n1", {}, 40);
  expect_refusal("(serverAuth)");
  Issue(authority_, "node", "node:n1", {"n1"}, 0);
  expect_refusal("node.crt expired");
  Issue(*MakeAuthority({.name = "other", .days = 99}), "node", "node:n1", {"n1"}, 40);
  expect_refusal("is not signed by an authority in ca.crt");
  const KeyPair good =
      *MakeCertificate(authority_, {.name = "node:n1", .hosts = {"n1"}, .days = 40});
  Write("node.crt", good.certificate + good.certificate.substr(0, 200));
  expect_refusal("incomplete or damaged");
  Write("node.crt", good.certificate);
  expect_refusal("does not belong to the certificate");
  std::filesystem::remove(folder_ / "node.key");
  expect_refusal("cannot read node.key");
  Write("node.key", good.key);
  clock_.ahead = -std::chrono::days(1);
  EXPECT_THAT(Poll(), HasSubstr("is not valid before"));
  EXPECT_EQ(files_->Current(), before);
  clock_.ahead = Duration(0);  // the files stay the same
  EXPECT_EQ(Poll(), "");
  EXPECT_EQ(files_->Current()->files().key, good.key);
}

TEST_F(CertificateWatchTest, ACertificateWithAFaultCanBeRenewedWithTheSameFault) {
  Issue(authority_, "node", "n1", {"n1"}, 40);
  Open();
  Issue(authority_, "node", "n1", {"n1"}, 50);
  EXPECT_TRUE(files_->ReloadIfChanged().value());
  EXPECT_EQ(Poll(),
            "certificate_unfit: node.crt has the name 'n1', and a node needs 'node:NAME'\n");
}

TEST_F(TlsTest, AClientLearnsWhyItsCertificateIsRefused) {
  Issue(authority_, "node", "node:n1", {"n1"});
  Issue(authority_, "user", "user:ann", {}, 0);
  Connect(ContextOf("node"), ContextOf("user"), "n1");
  char byte = 0;
  EXPECT_EQ(client_->Receive(&byte, 1), -1);
  EXPECT_THAT(std::string(Message(client_->refusal())), HasSubstr("certificate expired"));
}

TEST(AuthorityTest, HostsAreNamesAndAddressesAndNothingElse) {
  const KeyPair authority = *MakeAuthority({.name = "test", .days = 1});
  for (const char* bad : {"", "a b", "10.0.0.1,DNS:evil", "n1\n", "http://n1"}) {
    const auto made = MakeCertificate(authority, {.name = "node:n1", .hosts = {bad}, .days = 1});
    EXPECT_EQ(made.status().code(), StatusCode::kInvalidArgument) << bad;
  }
  const auto made = MakeCertificate(
      authority, {.name = "node:n1", .hosts = {"n1.example", "10.0.0.1", "::1"}, .days = 30});
  const auto facts = Describe(made->certificate);
  ASSERT_TRUE(facts.ok());
  EXPECT_EQ(facts->name, "node:n1");
  EXPECT_EQ(facts->hosts, "DNS:n1.example, IP Address:10.0.0.1, IP Address:0:0:0:0:0:0:0:1");
  EXPECT_NEAR(facts->days_left, 30, 1);
}

}  // namespace
}  // namespace carillon
