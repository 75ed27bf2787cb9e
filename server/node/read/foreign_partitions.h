#pragma once

#include <map>
#include <set>
#include <vector>

#include "base/ids.h"
#include "base/time/clock.h"
#include "server/node/protocol/peer_messages.h"

namespace carillon {

// The partitions of which this node may hold lines that their homes lack: what it took for homes
// that were late or away, and what has moved away and is not dropped yet. What the store held when
// it was last looked at, and what was taken since.
//
// Whoever scans manifests here is shown these too: a line that a fallback took is missed by nobody
// who asks that fallback for anything. Where that is not so, GapsAt says it: from a start, or from
// a split of partitions, until the first look after it; and of what was given away a moment ago,
// which a list may have looked for at its homes before they had it.
//
// Pure. One owner at a time.
class ForeignPartitions {
 public:
  // No list takes so long: it would have timed out.
  static constexpr Duration kRemembered = std::chrono::seconds(60);

  // A line of a manifest is about to be stored here, or is stored: to be called at both moments,
  // or a look between them would forget it.
  void Take(PartitionId partition) { taken_.insert(partition); }

  // The ring has changed: what has moved away from `self` is foreign from now on, not from the next
  // look. A line may have been acknowledged by this node, and by only one of the present homes.
  void TakeMovedAway(const ClusterState& before, const ClusterState& now, const NodeId& self);

  // Around a look at the store: what was taken before it began, and is not found, has gone.
  void BeginLook();
  void EndLook(const std::set<PartitionId>& held);  // what was found and is foreign
  // A partition was given to its homes and dropped here. One that had only chunks leaves no gap.
  void HandleGivenAway(PartitionId partition, Instant now);
  // Partitions have other numbers: nothing is known until the next look.
  void Forget() { *this = ForeignPartitions(); }

  // Those asked for and the foreign ones, ascending, each once. Requires: `asked` is ascending.
  std::vector<PartitionId> With(const std::vector<PartitionId>& asked) const;
  // A scan begins with the partitions of With. One that begins before the first look is shown no
  // foreign partition, also if it ends after that look.
  void BeginScan(OperationId scan) {
    if (!has_looked_) last_blind_scan_ = scan;
  }
  bool WasBlind(OperationId scan) const { return scan <= last_blind_scan_; }
  // What a scan that ends now may not have been shown; `lost` is not filled in.
  ScanGaps GapsAt(Instant now) const;

 private:
  bool MayHaveLines(PartitionId partition) const;

  bool has_looked_ = false;
  OperationId last_blind_scan_;
  std::set<PartitionId> held_;           // at the last look
  std::set<PartitionId> without_lines_;  // of held_: only chunks were taken
  std::set<PartitionId> older_;          // taken before the look that is under way
  std::set<PartitionId> taken_;          // since
  std::map<PartitionId, Instant> given_away_;
};

}  // namespace carillon
