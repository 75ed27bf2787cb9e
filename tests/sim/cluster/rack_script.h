#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "tests/sim/cluster/cluster_node.h"

namespace carillon {

// Cuts the first rack off from the others at the moment that a rule of docs/design/0027-racks.md
// exists for. Clients go on writing and listing on both sides. ClusterSettings::rack_script
// chooses:
//
//   kNothing    no change: the homes of some partitions share a rack from the start;
//   kQuorumOn   the bucket gets rack_quorum while two fallbacks of the rack hold commits alone;
//   kQuorumOff  the bucket loses rack_quorum, and only the rack has heard of it;
//   kRelabel    a member of the rack is given another rack, and only the rack has heard of it.
//
// Without its rule, each leaves a commit on one rack while a list on the other side counts racks.
class RackScript {
 public:
  using Nodes = std::vector<std::unique_ptr<ClusterNode>>;
  RackScript(ClusterShared* shared, const Nodes* nodes) : shared_(shared), nodes_(nodes) {}

  // Nothing, unless the settings want a script.
  void Start();
  // The script has played by then. Offers arrive again.
  void Stop() { shared_->loses_offers = false; }

 private:
  void Play();
  void TurnQuorumOn();
  void SetQuorum(bool is_on);
  void Relabel();
  void Change(std::function<StatusOr<ClusterState>(const ClusterState&)> change,
              std::function<void()> then);
  void CutOffOnceSaved(std::function<bool(const ClusterState&)> is_changed);
  void CutOff();
  std::vector<std::size_t> Rack() const;
  ClusterNode* Admin() const { return nodes_->front().get(); }

  ClusterShared* const shared_;
  const Nodes* const nodes_;
  bool is_cut_off_ = false;
};

}  // namespace carillon
