#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/time/clock.h"
#include "ring/state/boot_id.h"
#include "server/node/repair/losses.h"

namespace carillon {

// What a node may lack after another data directory has acted as the node, for example between a
// snapshot and the revert to it (IdentityGuard::outdated_by).
//
// The store cannot tell which acknowledged writes it has missed, so all of it counts as damaged. A
// partition is complete again when the node has pulled it from all other replicas (Losses). No pull
// completes a bucket that acknowledges a single copy: the cluster records a loss for such a bucket.
//
// Pure. One owner at a time.
class OldDirectory {
 public:
  // Takes IdentityGuard::outdated_by. True: everything must be pulled, beginning `now`.
  bool Follow(const std::optional<BootId>& outdated_by, Instant now);
  bool is_outdated() const { return outdated_by_.has_value(); }

  // Records a successful pull of a whole partition.
  void HandlePulled(PartitionId partition, const NodeId& source, Instant began);
  // Call it when the partitions are renumbered.
  void ForgetPulls() { pulls_.Forget(); }

  // The cluster state has the losses of BucketsOnAtMost(1).
  void HandleLossesRecorded() { are_losses_recorded_ = true; }
  bool are_losses_recorded() const { return are_losses_recorded_; }

  // The partitions in which `self` may lack data of `bucket` beyond the recorded losses; ascending.
  std::vector<PartitionId> PartitionsLacking(const std::string& bucket, const ClusterState& state,
                                             const NodeId& self) const;
  // As Losses::BucketsLacking.
  std::vector<std::string> BucketsLacking(PartitionId partition, const ClusterState& state,
                                          const NodeId& self, std::uint64_t now_seconds) const;
  // Whether `self` lacks nothing of which it is a replica, beyond the recorded losses.
  bool HasCaughtUp(const ClusterState& state, const NodeId& self) const;

 private:
  bool IsSettledByLoss(const std::string& bucket, const ClusterState& state) const;

  std::optional<BootId> outdated_by_;
  Instant since_;
  Losses pulls_;
  bool are_losses_recorded_ = false;
};

// The buckets that may have acknowledged a write with no more than `copies` copies.
std::vector<std::string> BucketsOnAtMost(std::size_t copies, const ClusterState& state);

}  // namespace carillon
