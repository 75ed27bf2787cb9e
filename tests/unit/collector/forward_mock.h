#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

namespace carillon {

// A server of forward that does what those of others do and ours does not: it sends a salt for
// passwords whether it wants one or not (Fluentd, Fluent Bit), takes only texts in a PING (Fluent
// Bit), and closes the connection after each answer (Fluentd with deny_keepalive).
//
// Threads: one of its own; one connection at a time.
class ForwardMock {
 public:
  explicit ForwardMock(std::string shared_key);  // empty: no handshake
  ~ForwardMock();

  std::string url() const { return "forward://127.0.0.1:" + std::to_string(port_); }
  // From now on so many messages are taken; then connections end without an answer.
  void TakeOnly(int messages) { left_ = messages; }
  // The chunk ids of the messages that were acknowledged, in their order.
  std::vector<std::string> taken() const;

 private:
  void Serve();
  void Answer(int connection);
  bool ShakeHands(int connection) const;

  const std::string shared_key_;
  int listener_ = -1;
  std::uint16_t port_ = 0;
  std::atomic<int> left_{1 << 30};
  std::atomic<bool> stopping_{false};
  mutable std::mutex mutex_;
  std::vector<std::string> taken_;
  std::thread thread_;
};

}  // namespace carillon
