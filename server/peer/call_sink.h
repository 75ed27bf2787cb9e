#pragma once

#include <functional>
#include <string>

#include "base/bytes.h"
#include "base/status.h"

namespace carillon {

// Who is at the other end of a connection, by what it has said and shown.
struct FrameCaller {
  std::string address;        // its IP
  std::string certificate;    // the name in it; empty: none was shown that is believed
  std::string authorization;  // as the header of HTTP: "Bearer ..."; empty: nothing was said
  bool is_encrypted = false;
  bool is_node = false;  // of the ring, as far as that can be known (PeerServer)
  // Shows the other end that a long call is still in progress. False: the connection is closed.
  // May be copied and called by any thread, at any time. Empty: there is no connection.
  std::function<bool()> keep_alive = {};
};

// Who answers what clients ask by frames (net/frames/call.h). Threads: any. Nothing here blocks.
class CallSink {
 public:
  virtual ~CallSink() = default;

  // `call` as DecodeCall takes it, from `caller`, which lives until this returns. `done` is to be
  // called once, by any thread, also before this returns, with the response's message or the call's
  // status. If it is dropped without a call, the client is told UNAVAILABLE. Counts the call.
  virtual void HandleCall(SharedBytes call, const FrameCaller& caller,
                          std::function<void(StatusOr<Rope>)> done) = 0;
};

}  // namespace carillon
