#pragma once

#include <cstddef>

namespace carillon::postgres {

// Tells a long query from a frozen node, for one request to one node. While no bytes come, the
// caller sends probes, which cost a node no work. The request moves only if its node fails a probe
// and another node answers one, so it stays if all nodes are slow alike. Pure.
class SilenceWatch {
 public:
  static constexpr int kQuietTicks = 3;          // before a probe; a tick is a second
  static constexpr long kFirstTimeoutMs = 4000;  // doubles with each round
  static constexpr int kMaxRounds = 4;

  enum class Outcome : unsigned char { kAnswered, kRefused, kTimedOut };
  enum class Action : unsigned char {
    kWait,
    kProbe,  // send a probe to probed(), with timeout_ms()
    kMove,   // repeat the request at probed()
    kFail,
  };

  SilenceWatch() = default;
  // The request went to the node with the index `node`, of `nodes`.
  SilenceWatch(std::size_t node, std::size_t nodes) : node_(node), nodes_(nodes) {}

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
  int ticks_ = 0;
  int rounds_ = 0;  // in which no node has answered
};

}  // namespace carillon::postgres
