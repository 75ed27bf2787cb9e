#pragma once

#include <memory>
#include <vector>

#include "tests/sim/cluster/claim_workload.h"
#include "tests/sim/cluster/cluster_admin.h"
#include "tests/sim/cluster/cluster_faults.h"
#include "tests/sim/cluster/cluster_peers.h"
#include "tests/sim/cluster/cluster_workload.h"
#include "tests/sim/cluster/expiry_workload.h"
#include "tests/sim/cluster/fence_script.h"
#include "tests/sim/cluster/rack_script.h"
#include "tests/sim/cluster/removal_workload.h"
#include "tests/sim/cluster/rival_workload.h"
#include "tests/sim/cluster/sealing_writers.h"
#include "tests/sim/feed/feed_world.h"
#include "tests/sim/scenario/scenario.h"

namespace carillon {

// A whole cluster in one thread: nodes on simulated machines, clients, admins, and what goes wrong.
// First a storm; then everything heals, and within kCalmSeconds all must be at rest, with
// everything that was acknowledged where it belongs. At the end some of the requests that nodes
// made of each other are made again, and nothing may change (I20).
class ClusterWorld {
 public:
  static constexpr std::uint64_t kCalmSeconds = 300;

  ClusterWorld(std::uint64_t seed, const ClusterSettings& settings,
               const ClusterMutations& mutations, bool verbose,
               EventQueue* common_events = nullptr);
  ClusterWorld(const ClusterWorld&) = delete;
  ClusterWorld& operator=(const ClusterWorld&) = delete;

  // Once.
  SimResult Run();

  // Instead of Run, for a world of several clusters, which runs their common events.
  ClusterShared* shared() { return &shared_; }
  const SimStore::Nodes* nodes() const { return &nodes_; }
  FeedWorld* feed() { return feed_.get(); }
  void StartFaults();
  void StopFaults();
  void ChangeRing() { admin_->ChangeRing(); }
  // Every second after StopFaults.
  void Settle() { admin_->Settle(); }

 private:
  bool IsOver() const { return !shared_.violations.empty(); }
  ClusterNode* AddNode();
  void FoundCluster();
  void Begin(ClusterState state);
  void RunFor(std::uint64_t time);
  void WatchCopies();
  void CountCopies();
  void CountRacks();
  void CheckServing();
  void CheckDropped(const ClusterNode& by, PartitionId partition,
                    const std::vector<SyncEntry>& dropped);
  void ChangeTtls();
  void ComeToRest();
  void CheckSurplusCopies();
  void CheckReplicas();
  void ReplayRequests();
  void CheckClaims();
  void CheckFollowers();
  SimResult Result() const;
  void AddLoad(SimResult* result) const;

  ClusterShared shared_;
  ClusterPeers peers_;
  std::vector<std::unique_ptr<ClusterNode>> nodes_;
  std::unique_ptr<ClusterWorkload> workload_;
  std::unique_ptr<ClaimWorkload> claims_;
  std::unique_ptr<RivalWorkload> rivals_;
  std::unique_ptr<ExpiryWorkload> expiry_;
  std::unique_ptr<RemovalWorkload> removals_;
  std::unique_ptr<FeedWorld> feed_;
  std::unique_ptr<ClusterAdmin> admin_;
  std::unique_ptr<ClusterFaults> faults_;
  std::unique_ptr<FenceScript> script_;
  RackScript rack_script_{&shared_, &nodes_};
  std::unique_ptr<SealingWriters> sealers_;
  std::uint64_t rest_seconds_ = 0;
  std::uint64_t rack_checks_ = 0;
};

}  // namespace carillon
