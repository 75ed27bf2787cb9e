#pragma once

#include <poll.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "base/bytes.h"
#include "base/clock.h"
#include "base/status.h"
#include "net/tls/tls_door.h"
#include "server/api/connection_watch.h"
#include "server/shell/metrics.h"

namespace carillon {

// Accepts connections on a port and hands their descriptors over, at most so many at once: those
// that begin with the preamble of frames to whom serves other nodes, all others to gRPC; either
// with TLS or without. Who says nothing for kSpeakWithin is closed. Debian's gRPC stops accepting
// for ever after one EMFILE (CVE-2023-4785); this loop keeps a descriptor in reserve, refuses what
// is too much, and goes on. It cuts off who floods gRPC (ConnectionWatch).
//
// Threads: one of its own calls the takers.
class Acceptor {
 public:
  struct Options {
    std::string address;  // "HOST:PORT"; port 0: any
    std::size_t max_connections = 1024;
    int backlog = 1024;
    TlsMode tls = TlsMode::kOff;
  };
  static constexpr Duration kSpeakWithin = std::chrono::seconds(10);

  // Each owns the descriptor from then on.
  struct Takers {
    std::function<void(int listener, int connection, bool encrypted)> grpc;
    // Empty: other nodes are not served.
    std::function<void(int connection, bool encrypted)> frames;
  };

  // INVALID_ARGUMENT: no HOST:PORT. UNAVAILABLE: the port cannot be had; says why.
  static StatusOr<std::unique_ptr<Acceptor>> Listen(const Options& options, Metrics* metrics);
  ~Acceptor();  // Stop

  // "HOST:PORT" with the port that was bound.
  const std::string& address() const { return address_; }

  void Start(Takers takers);
  void Stop();

 private:
  // A connection handed over: open as long as its descriptor is still that socket.
  struct Handed {
    int fd = -1;
    std::uint64_t inode = 0;
    std::optional<ConnectionWatch> watch;  // once gRPC has it
  };

  // One that has not yet said what it is.
  struct Silent {
    int fd = -1;
    Instant since;
  };

  Acceptor(int listener, std::string address, const Options& options, Metrics* metrics);
  void Loop();
  int PatienceMs() const;  // for poll
  void AcceptOne();
  void HearSilent(const std::vector<pollfd>& watched, Instant now);
  void HandOver(int connection, ByteSpan first);
  void ForgetClosed();
  void CutOffHarmful(Instant now);
  void RefuseForWantOfDescriptors();

  const Options options_;
  const std::string address_;
  Metrics* metrics_;
  Takers takers_;
  int listener_ = -1;
  int stop_ = -1;             // an eventfd
  int reserve_ = -1;          // given up for a moment when there are no descriptors left
  std::vector<Handed> open_;  // silent ones too
  Instant forgot_;            // those that are closed
  bool was_flooded_ = false;  // since then
  std::vector<Silent> silent_;
  std::thread thread_;
};

}  // namespace carillon
