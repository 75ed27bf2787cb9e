#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <vector>

#include "feed/scheduler.h"
#include "net/tls/tls_door.h"
#include "server/config.h"
#include "server/shell/peer_transport.h"
#include "server/shell/server_core.h"

// Performs the network calls and ring changes with which nodes form a cluster by themselves. The
// decisions are in server/node/membership/formation.h.
namespace carillon {

// Returns the addresses at which a node without a cluster asks to join; empty: it creates a
// cluster. With `expected_nodes` and new `directories`, it listens on the node's port and probes
// the other nodes until it knows whether to join or to create. CANCELLED: `is_stopped` has returned
// true.
StatusOr<std::vector<std::string>> FindSeeds(const ServerConfig& config,
                                             const std::vector<std::string>& directories,
                                             const TlsDoor& door,
                                             const std::function<bool()>& is_stopped);

// Sends a join request for the node `self` to each address in `seeds`, until one admits or refuses
// it. UNAVAILABLE, DEADLINE_EXCEEDED: no seed has answered. CANCELLED: `is_stopped` has returned
// true. A seed's refusal is returned with the seed's error code.
StatusOr<SharedState> JoinAtSeeds(const std::vector<std::string>& seeds, const Member& self,
                                  const TlsDoor& door, const std::function<bool()>& is_stopped);

// Returns the task with which the node at `address` looks for its cluster at the addresses in
// `join`, while those in its cluster state do not work (server/node/seed_calls.h).
TaskGroup::Task SeedSearchOf(const ServerConfig& config, const std::string& address,
                             ServerCore* core, PeerTransport* peers);

// Returns the task that logs why a node cannot get together with the others: `advertise` does not
// lead to it, or a node in `join` has another cluster. It ends once the cluster is formed and well.
TaskGroup::Task AddressCheckOf(const ServerConfig& config, ServerCore* core, PeerTransport* peers);

// Commits the first ring plan of a new cluster once `expected_nodes` nodes run, and keeps the node
// from being ready until the cluster is formed. Threads: one caller at a time.
class FormationKeeper {
 public:
  // Requires: the node's APIs have not started. `core` and `scheduler` outlive the keeper.
  FormationKeeper(ServerCore* core, Scheduler* scheduler, std::size_t expected_nodes);

  // Returns a function that returns UNAVAILABLE until the cluster is formed. Any thread may call
  // that function, for as long as the ServerCore given to the constructor lives.
  const std::function<Status()>& check_formed() const { return check_formed_; }

  // Requires: the node has started.
  void Start();
  void Stop() { tasks_.Stop(); }

 private:
  StatusOr<Duration> Step();

  NodeLoop* const node_;
  const std::size_t expected_nodes_;
  const std::function<Status()> check_formed_;
  TaskGroup tasks_;
};

}  // namespace carillon
