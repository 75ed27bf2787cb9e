#pragma once

#include <cstdint>
#include <string>

#include "base/time/clock.h"

namespace carillon {

// What came over a connection to gRPC since its start.
struct ConnectionCounts {
  std::uint64_t calls = 0;       // begun
  std::uint64_t answered = 0;    // of those
  std::uint64_t taken_back = 0;  // ended without an answer
  std::uint64_t messages = 0;    // that arrived whole
  std::uint64_t bytes = 0;
};

// Notices who makes gRPC do more than a node can bear. It does not do so itself (1.51): it limits
// the open calls of a client only once that acknowledges its settings, counts no calls that are
// taken back at once, and lets the headers of a call go on for ever. One caller at a time.
class ConnectionWatch {
 public:
  static constexpr std::uint64_t kMaxOpenCalls = 1'000;  // clients are told, and wait with others

  // What only a client does that means harm: "it has 10001 open calls". Empty: nothing.
  std::string HandleCounts(const ConnectionCounts& counts, Instant now);

  // The same of `connection`, a socket that gRPC has. Costs one system call while little came.
  std::string Look(int connection, Instant now);

 private:
  ConnectionCounts seen_;
  Instant seen_at_;
  std::uint64_t unfinished_ = 0;  // bytes since a message arrived or a call ended
  double taken_back_ = 0;         // lately: it sinks with time
  std::intptr_t id_ = 0;          // what gRPC calls the connection; 0: not known yet
};

// For how long no byte has come or gone over a TCP connection. One system call.
Duration IdleTimeOf(int connection);

}  // namespace carillon
