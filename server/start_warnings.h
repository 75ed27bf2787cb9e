#pragma once

#include <string>

#include "ring/state/cluster_state.h"
#include "server/config.h"

// What a starting node logs about a configuration that works, but probably not as intended.
namespace carillon {

// Whether only programs of this machine can connect.
bool ListensHere(const ServerConfig& config);

// A member that the configuration tells the node at `address` to join; empty: none but itself. A
// node with `expected_nodes` is alone until the others have joined it.
std::string OtherSeed(const ServerConfig& config, const std::string& address);

// Warns of an address that the nodes in `join` cannot reach. Call it before the node waits for
// them. It may look a name up.
void WarnIfUnreachable(const ServerConfig& config);

// Warns of the keys that the stored `state` overrides, of a node that is open to everybody, and of
// limits that contradict each other. The node `self` runs at `address`.
void WarnOfConfig(const ServerConfig& config, const ClusterState& state, const NodeId& self,
                  const std::string& address);

}  // namespace carillon
