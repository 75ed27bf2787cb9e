#pragma once

#include <cstddef>

namespace carillon::postgres {

// Tells a long query from a frozen node, for one request to one node. While no bytes come, the
// caller sends probes, which cost a node no work. The request moves only if its node fails a probe
// and another node answers one, so it stays if all nodes are slow alike.
//
// If the node keeps answering that it does not run the request, the connection has swallowed the
// request or its response. Behind a load balancer the probes may reach other nodes, so each
// repetition waits twice as long. Pure.
class SilenceWatch {
 public:
  static constexpr int kQuietTicks = 3;          // before a probe; a tick is a second
  static constexpr long kFirstTimeoutMs = 4000;  // doubles with each round
  static constexpr int kMaxRounds = 4;
  static constexpr int kFirstMisses = 5;  // probes in a row that do not find the request

  enum class Outcome : unsigned char { kAnswered, kNotRunning, kRefused, kTimedOut };
  enum class Action : unsigned char {
    kWait,
    kProbe,      // send a probe to probed(), with timeout_ms()
    kMove,       // repeat the request at probed()
    kReconnect,  // repeat the request on a new connection
    kFail,
  };

  SilenceWatch() = default;
  // The request went to the node with the index `node`, of `nodes`, after `reconnects` lost ones.
  SilenceWatch(std::size_t node, std::size_t nodes, int reconnects = 0)
      : node_(node), nodes_(nodes), max_misses_(kFirstMisses << reconnects) {}

  // Requires: no probe is running.
  Action HandleTick();
  // `may_move`: the request can be repeated at another node.
  Action HandleProbe(Outcome outcome, bool may_move);

  std::size_t probed() const { return (node_ + offset_) % nodes_; }
  long timeout_ms() const { return kFirstTimeoutMs << rounds_; }

 private:
  std::size_t node_ = 0;
  std::size_t nodes_ = 1;
  std::size_t offset_ = 0;  // of the probed node, from node_
  int max_misses_ = kFirstMisses;
  int misses_ = 0;
  int ticks_ = 0;
  int rounds_ = 0;  // in which no node has answered
};

}  // namespace carillon::postgres
