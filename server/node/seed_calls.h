#pragma once

#include <string>
#include <vector>

#include "server/node/protocol/effects.h"

namespace carillon {

class Node;

// Returns the requests with which `node` looks for its cluster at `seeds`, the addresses in `join`,
// when those in its cluster state do not work. `address`: where the node runs. Empty: the node
// needs no search. Call it every few seconds, and ignore the replies: a member that has a newer
// state sends it in a request of its own. Pure. Design: docs/design/0014-node-identity.md.
//
//   the node has moved, and has failed to tell the ring   it tells every seed its address
//   it reaches no majority of the voters                  it asks every seed for a newer state
std::vector<AskPeer> SeedCallsOf(const Node& node, const std::string& address,
                                 const std::vector<std::string>& seeds, Instant now);

}  // namespace carillon
