#pragma once

#include <cstddef>
#include <set>
#include <string>
#include <vector>

#include "ring/state/cluster_state.h"
#include "server/node/node_start.h"

// How nodes that share one configuration form a cluster (`join` and `expected_nodes`):
//
//   1. A node with new directories probes every address in `join`, and answers the probes of
//   others.
//   2. It joins as soon as one address belongs to a cluster. The node at the first address creates
//      the cluster, but only when a different node without a cluster answers at every address.
//   3. That node commits the first plan when all expected members run.
//   4. No member accepts writes until that plan has made its copies.
//
// A member runs only with the cluster state on its disk, and then never answers that it has no
// cluster. So after step 3, a second cluster needs the loss of every node's directories. Before
// step 3 the first node can lose its directories and create another cluster. The earlier cluster
// has then lost its only voter, and never reaches step 3. Pure.
namespace carillon {

enum class DirectoryStage {
  kNew,       // nothing of a cluster is there: probe
  kFounding,  // the creation of a cluster was interrupted: finish it
  kUsed,      // NodeStart opens the node, continues its join, or refuses
};
DirectoryStage StageOf(const std::vector<DirectoryFacts>& directories);

// The result of asking one address of the setting `join` whether its node belongs to a cluster.
struct SeedAnswer {
  enum class Kind { kSilent, kNoCluster, kInCluster };
  Kind kind = Kind::kSilent;
  Uuid process;  // of kNoCluster: random, so that a node recognizes itself under any address
};

struct FormationStep {
  enum class Kind {
    kJoin,           // `seeds` belong to a cluster
    kFound,          // this node creates the cluster
    kAwaitSeeds,     // `seeds` are silent
    kAwaitFounder,   // all have answered, and another node is the first
    kAwaitDistinct,  // `seeds` name the same node as an earlier address
  };
  Kind kind = Kind::kAwaitSeeds;
  std::vector<std::size_t> seeds = {};  // indexes into the answers
};
// Decides whether a node without a cluster joins one, creates one, or waits. The node has asked
// each address of the setting `join` whether it belongs to a cluster. Requires: `answers` has one
// entry for each address, in order, and all are replies to this process, whose random id is `self`.
FormationStep NextFormationStep(const Uuid& self, const std::vector<SeedAnswer>& answers);

// Whether a new cluster's first ring plan has copied every partition to its replicas. A cluster
// that grows, shrinks to two nodes or more, or loses nodes stays formed.
bool IsFormed(const ClusterState& state, std::size_t expected_nodes);

// What a cluster that is not formed waits for, as a noun phrase. `running`: as below.
std::string AwaitedByFormation(const ClusterState& state, std::size_t expected_nodes,
                               const std::set<NodeId>& running);

// Returns the next cluster state of a forming cluster: the first call saves the initial ring plan,
// and the second commits it. `running`: the members that this node has heard from and believes
// alive, and itself. UNAVAILABLE: members are missing. FAILED_PRECONDITION: a first plan is
// committed already.
StatusOr<ClusterState> WithFirstPlan(const ClusterState& state, std::size_t expected_nodes,
                                     const std::set<NodeId>& running, const Uuid& plan_id);

}  // namespace carillon
