#include "tests/unit/collector/forward_mock.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <utility>

#include <gtest/gtest.h>

#include "collector/dialects/forward_handshake.h"
#include "collector/dialects/msgpack.h"

namespace carillon {
namespace {

const std::string kNonce(kHandshakeSaltBytes, '\xee');

void Say(int connection, const std::string& bytes) {
  (void)!::send(connection, bytes.data(), bytes.size(), MSG_NOSIGNAL);  // its end is noticed
}

// One value; empty: the connection ended.
std::string Hear(int connection) {
  std::string buffer;
  MsgpackFramer framer(std::size_t{64} << 20);
  char bytes[65536];
  while (true) {
    const ssize_t got = ::recv(connection, bytes, sizeof(bytes), 0);
    if (got <= 0) return {};
    buffer.append(bytes, static_cast<std::size_t>(got));
    const auto size = framer.Find(buffer);
    if (!size.ok()) return {};
    if (size->has_value()) return buffer.substr(0, **size);
  }
}

// The option `chunk` of a packed message.
std::string ChunkOf(const std::string& message) {
  MsgpackReader reader(message);
  (void)reader.Next();  // [tag, entries, option]
  (void)reader.Skip();
  (void)reader.Skip();
  const auto option = reader.Next();
  for (std::uint64_t i = 0; option && i < option->number; ++i) {
    const auto name = reader.Next();
    if (name && name->bytes == "chunk") return std::string(reader.Next()->bytes);
    (void)reader.Skip();
  }
  return {};
}

}  // namespace

ForwardMock::ForwardMock(std::string shared_key)
    : shared_key_(std::move(shared_key)), listener_(::socket(AF_INET, SOCK_STREAM, 0)) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = ::htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof(address);
  EXPECT_EQ(::bind(listener_, reinterpret_cast<const sockaddr*>(&address), size), 0);
  EXPECT_EQ(::listen(listener_, 16), 0);
  EXPECT_EQ(::getsockname(listener_, reinterpret_cast<sockaddr*>(&address), &size), 0);
  port_ = ::ntohs(address.sin_port);
  thread_ = std::thread([this] { Serve(); });
}

ForwardMock::~ForwardMock() {
  stopping_ = true;
  ::shutdown(listener_, SHUT_RDWR);
  thread_.join();
  ::close(listener_);
}

std::vector<std::string> ForwardMock::taken() const {
  const std::lock_guard lock(mutex_);
  return taken_;
}

void ForwardMock::Serve() {
  while (!stopping_) {
    const int connection = ::accept(listener_, nullptr, nullptr);
    if (connection < 0) continue;
    if (shared_key_.empty() || ShakeHands(connection)) Answer(connection);
    ::close(connection);
  }
}

void ForwardMock::Answer(int connection) {
  const std::string message = Hear(connection);
  if (message.empty() || left_ == 0) return;
  --left_;
  const std::string chunk = ChunkOf(message);
  {
    const std::lock_guard lock(mutex_);
    taken_.push_back(chunk);
  }
  std::string answer;
  AppendMsgpackMap(1, &answer);
  AppendMsgpackText("ack", &answer);
  AppendMsgpackText(chunk, &answer);
  Say(connection, answer);
}

bool ForwardMock::ShakeHands(int connection) const {
  std::string helo;
  AppendMsgpackArray(2, &helo);
  AppendMsgpackText("HELO", &helo);
  AppendMsgpackMap(3, &helo);
  for (const char* name : {"nonce", "auth"}) {
    AppendMsgpackText(name, &helo);
    AppendMsgpackText(kNonce, &helo);
  }
  AppendMsgpackText("keepalive", &helo);
  AppendMsgpackBool(false, &helo);
  Say(connection, helo);
  const std::string ping = Hear(connection);
  MsgpackReader reader(ping);
  const auto head = reader.Next();
  for (std::uint64_t i = 0; head && i < head->number; ++i) {
    const auto part = reader.Next();
    if (!part || part->type != MsgpackType::kText) return false;
  }
  ForwardHandshake handshake({.shared_keys = {shared_key_},
                              .server_host = "fluent",
                              .nonce = kNonce,
                              .user_salt = kNonce});
  std::string pong;
  const Status status = handshake.TakePing(ping, &pong);
  Say(connection, pong);
  return status.ok();
}

}  // namespace carillon
