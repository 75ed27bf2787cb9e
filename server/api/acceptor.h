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
#include "base/process/budget.h"
#include "base/status.h"
#include "base/time/clock.h"
#include "net/tls/tls_door.h"
#include "server/api/connection_watch.h"
#include "server/peer/peer_server.h"
#include "server/shell/metrics.h"

namespace carillon {

// Accepts connections on a port and hands their descriptors over: those
// that begin with the preamble of frames to whom serves other nodes, all others to gRPC; either
// with TLS or without. Who says nothing for kSpeakWithin is closed. Debian's gRPC stops accepting
// for ever after one EMFILE (CVE-2023-4785); this loop keeps a descriptor in reserve, refuses what
// is too much, and goes on. It cuts off who floods gRPC (ConnectionWatch).
//
// Clients share max_connections. When all are taken, a new client replaces the one that has been
// idle longest, or is refused with the reason. Members do not count. A connection shows that it is
// a member's only with its first request, so kMaxUndecided more are let in for kSpeakWithin; of
// those the oldest makes room for the newest.
//
// Threads: one of its own calls the takers.
class Acceptor {
 public:
  struct Options {
    std::string address;  // "HOST:PORT"; port 0: any
    std::size_t max_connections = 1024;
    int backlog = 1024;
    TlsMode tls = TlsMode::kOff;
    Duration least_idle = std::chrono::seconds(3);  // of a connection that is replaced
  };
  static constexpr Duration kSpeakWithin = std::chrono::seconds(10);
  static constexpr std::size_t kMaxUndecided = 128;

  // Each owns the descriptor from then on.
  struct Takers {
    std::function<void(int listener, int connection, bool encrypted)> grpc;
    // Empty: other nodes are not served.
    std::function<void(int connection, bool encrypted, std::shared_ptr<ConnectionRole>)> frames;
    // May be empty. Is called about every 50 ms while gRPC has connections.
    std::function<void(Instant now)> tick;
  };

  // INVALID_ARGUMENT: no HOST:PORT. UNAVAILABLE: the port cannot be had; says why.
  static StatusOr<std::unique_ptr<Acceptor>> Listen(const Options& options, Metrics* metrics);
  ~Acceptor();  // Stop

  // "HOST:PORT" with the port that was bound.
  const std::string& address() const { return address_; }

  void Start(Takers takers);
  void Stop();

 private:
  // A connection: open as long as its descriptor is still that socket.
  struct Handed {
    int fd = -1;
    std::uint64_t inode = 0;
    Instant since = {};
    Lease place = {};       // of clients_, if it has one
    bool is_silent = true;  // it has not said what it is, and is not handed over
    std::optional<ConnectionWatch> watch = {};  // once gRPC has it
    std::shared_ptr<ConnectionRole> role = {};  // of frames

    bool is_member() const { return role != nullptr && role->is_member; }
    bool is_undecided() const { return fd >= 0 && place.size() == 0 && !is_member(); }
  };

  Acceptor(int listener, std::string address, const Options& options, Metrics* metrics);
  void Loop();
  int PatienceMs() const;  // for poll
  void AcceptOne(Instant now);
  void HearSilent(const std::vector<pollfd>& watched, Instant now);
  void HandOver(Handed* connection, ByteSpan first, Instant now);
  bool FindPlace(Handed* connection, Instant now);
  void LimitUndecided(Instant now);
  static void End(Handed* connection);
  void ForgetClosed();
  void CutOffHarmful(Instant now);
  void RefuseForWantOfDescriptors();

  const Options options_;
  const std::string address_;
  Metrics* metrics_;
  Takers takers_;
  int listener_ = -1;
  int stop_ = -1;     // an eventfd
  int reserve_ = -1;  // given up for a moment when there are no descriptors left
  const std::shared_ptr<Budget> clients_;
  std::vector<Handed> open_;  // the oldest first; fd -1: ended
  Instant forgot_;            // those that are closed
  bool was_flooded_ = false;  // since then
  Instant logged_;            // that the node is full
  std::thread thread_;
};

}  // namespace carillon
