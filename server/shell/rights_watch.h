#pragma once

#include <condition_variable>
#include <mutex>
#include <thread>

#include "base/ids.h"
#include "base/time/clock.h"
#include "server/access/access_gate.h"
#include "server/access/state_check.h"
#include "server/shell/node_loop.h"
#include "server/shell/peer_transport.h"

namespace carillon {

// Keeps a node from serving clients with users and permissions that became outdated while it did
// not run: before its start, or while its process was suspended. The node's AccessGate refuses
// clients until the node has compared its cluster state with the other voters' (StateCheck).
//
// A node that reaches no majority serves the users that it knows, so that writes continue.
// Threads: one caller; a thread of its own notices suspensions.
class RightsWatch {
 public:
  static constexpr Duration kRenewEvery = std::chrono::seconds(1);
  // If the watch's thread has not run for this long, the process counts as suspended, and its users
  // and permissions as possibly outdated.
  static constexpr Duration kTrustFor = std::chrono::seconds(4);
  static constexpr Duration kAskTimeout = std::chrono::seconds(3);
  // How long the node refuses clients while it waits for unresponsive voters, or for a newer
  // cluster state that a voter has reported. The wait needs a limit because a node that was
  // excluded from the cluster by force-recover never receives that state. In a cluster without
  // users, the limit is kAskTimeout instead.
  static constexpr Duration kPatience = std::chrono::seconds(10);

  // Makes the AccessGate refuse clients until Start, so create the watch before the node's ports
  // serve. `node`, `peers`, and `gate` must outlive it.
  RightsWatch(const NodeId& self, const NodeLoop* node, PeerTransport* peers, AccessGate* gate);
  ~RightsWatch();
  RightsWatch(const RightsWatch&) = delete;
  RightsWatch& operator=(const RightsWatch&) = delete;

  // Blocks until the node has checked its cluster state with the voters and admits clients, at most
  // for kPatience plus kAskTimeout. Requires: the node has started, and other nodes can reach it.
  void Start();

 private:
  void CatchUp();
  // Asks the voters whether this node's cluster state is current, and waits for the outcome.
  // Returns kAsking only if the watch is stopping.
  StateCheck::Verdict CheckOnce();
  // Lets the AccessGate admit clients with this node's current users and permissions until `now`
  // plus kTrustFor, and returns that deadline. There is no deadline if the cluster has no users, or
  // this node is the only voter.
  Instant Renew(Instant now);
  void Loop(Instant trusted_until);
  // Sleeps for `time`. Returns false, without further waiting, if the watch is stopping.
  bool Sleep(Duration time);

  const NodeId self_;
  const NodeLoop* const node_;
  PeerTransport* const peers_;
  AccessGate* const gate_;
  std::mutex mutex_;  // guards stopping_
  std::condition_variable stop_;
  bool stopping_ = false;
  std::thread thread_;
};

}  // namespace carillon
