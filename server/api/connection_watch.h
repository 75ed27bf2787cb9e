#pragma once

#include <cstdint>
#include <string>

#include "base/time/clock.h"

namespace carillon {

// The traffic of one gRPC connection since it was opened.
struct ConnectionCounts {
  std::uint64_t calls = 0;       // begun
  std::uint64_t answered = 0;    // of those
  std::uint64_t taken_back = 0;  // cancelled before a response
  std::uint64_t messages = 0;    // that arrived whole
  std::uint64_t bytes = 0;
};

// Detects clients that overload gRPC, which version 1.51 does not do itself. It limits a client's
// open calls only after the client acknowledges its settings, does not count calls that are
// cancelled at once, and accepts endless headers. One caller at a time.
class ConnectionWatch {
 public:
  static constexpr std::uint64_t kMaxOpenCalls = 1'000;  // announced; further calls wait

  // Describes the abuse that the counts show: "it has 10001 open calls". Empty: there is none.
  std::string HandleCounts(const ConnectionCounts& counts, Instant now);

  // Reads the traffic counts of the gRPC socket `connection`, and describes any abuse that they
  // show (HandleCounts). Empty: there is none. Costs one system call while there is little traffic.
  std::string Look(int connection, Instant now);

 private:
  ConnectionCounts seen_;
  Instant seen_at_;
  std::uint64_t unfinished_ = 0;  // bytes since a message arrived or a call ended
  double taken_back_ = 0;         // recent cancellations; decays with time
  std::intptr_t id_ = 0;          // gRPC's id of the connection; 0: not known yet
};

// For how long no byte has come or gone over a TCP connection. One system call.
Duration IdleTimeOf(int connection);

}  // namespace carillon
