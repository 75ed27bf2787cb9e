#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/model/disk_stall.h"
#include "base/model/disk_use.h"
#include "base/model/lasting_failure.h"
#include "ring/report/problem.h"
#include "ring/state/cluster_state.h"

// What is wrong with one member, from facts that only the member knows. Pure.
namespace carillon {

struct DirectorySpace {
  std::string path;
  std::uint64_t free_bytes = 0;
  std::uint64_t bytes = 0;  // of its file system
  DiskUse use = {};
};

struct DiskFacts {
  std::vector<DirectorySpace> directories = {};
  double min_free = 0;       // of a file system: below it new data is refused
  bool is_full = false;      // a disk refuses new data
  bool has_failed = false;   // a disk refuses writes although it has space
  std::string trouble = {};  // why it has failed, or which file it cannot open
  // The share of this node's data that a further node would take. 0: it would hold another replica.
  double share_of_new_node = 0;
};
// Reports disks of `node` that have failed, are full, or are nearly full. A disk refuses data when
// its free share is below `facts.min_free`. It is nearly full when that share is below twice
// `min_free`, and also below `min_free` plus 5 % of the disk. The text says what takes the space,
// and what each remedy would free.
ClusterProblems ProblemsOfDisks(const std::string& node, const DiskFacts& facts);

// Reports the disks that hang or are slow. `node` is empty for a collector. `has_withdrawn`: the
// node leaves its work to other replicas.
ClusterProblems ProblemsOfStalls(const std::string& node, const std::vector<DiskStall>& stalls,
                                 bool has_withdrawn);

// Reports the requests and connections that keep failing. `node` is empty for a collector.
ClusterProblems ProblemsOfFailures(const std::string& node,
                                   const std::vector<LastingFailure>& failures);

// Whether `problem` means that its node refuses new data on at least one disk.
bool RefusesWrites(const ClusterProblem& problem);

// `buckets`: those whose quota has lately made the member refuse writes.
ClusterProblems ProblemsOfQuotas(const std::string& node, const std::vector<std::string>& buckets);

// Acknowledged data that the member's store has lost, and has not got back from other replicas.
struct LossFacts {
  std::vector<std::string> what = {};  // "segment 7 is missing"
  std::vector<std::string> buckets = {};
  std::vector<std::string> directories = {};  // all of the member's
};
ClusterProblems ProblemsOfLosses(const ClusterState& state, const std::string& node,
                                 const LossFacts& facts);

// Damaged data of one node: chunks and manifest entries that it has stored, but cannot serve.
struct DamageFacts {
  struct OfBucket {
    std::uint64_t records = 0;
    EpochRange seconds;
  };
  std::map<std::string, OfBucket> buckets = {};
  bool is_unexamined = false;  // damage was found, and the affected records are not known yet
  bool has_lasted = false;     // other replicas have had the time to repair it
};
ClusterProblems ProblemsOfDamage(const ClusterState& state, const std::string& node,
                                 const DamageFacts& facts);

// Signs that a node should belong to another cluster than the one it has founded.
struct SolitudeFacts {
  std::string ignored_join = {};  // the address in its configuration, unless that is its own
  bool hears_strangers = false;   // nodes of another cluster keep gossiping to it
  bool since_start = false;       // they have done so ever since the node started
};
// Reports a node that has founded its own cluster but seems to belong to another. Empty unless the
// node is the only member of `state`.
ClusterProblems ProblemsOfSolitude(const ClusterState& state, const std::string& node,
                                   const SolitudeFacts& facts);

// Reports the members whose addresses other machines cannot use: a wildcard, or a loopback address
// beside addresses of a network. Empty for a single node.
ClusterProblems ProblemsOfAddresses(const ClusterState& state);

// Reports that gossip from the nodes `senders` reaches `node` only over TCP. `is_key_wrong`:
// datagrams arrive, but do not open.
ClusterProblems ProblemsOfGossip(const ClusterState& state, const std::string& node,
                                 const std::vector<NodeId>& senders, bool is_key_wrong);

}  // namespace carillon
