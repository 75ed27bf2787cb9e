#pragma once

#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/time/clock.h"

namespace carillon {

class NodeLoop;

// Keeps the losses in the cluster state (ring/state/losses.h) up to date with what this node knows:
//
//   * A reader has met a listed chunk that no node returns (SuspectLoss). A list of that second
//     must confirm it, because a client can claim that any key is listed.
//   * An admin has accepted a loss of this node's store (storage/accepted_loss.h).
//   * A loss gets its end once no running node is being removed, and goes when the ttl passes it.
//
// Threads: one caller at a time, which may wait for seconds. A poll without losses does no I/O.
class LossRecorder {
 public:
  // `node` and `clock` outlive it. `directories`: the node's data directories.
  LossRecorder(NodeLoop* node, const Clock* clock, std::vector<std::string> directories)
      : node_(node), clock_(clock), unchecked_(std::move(directories)) {}

  void Poll();

 private:
  bool HasLostChunk(const std::string& bucket, Epoch second);
  bool RecordAcceptedLoss(const std::string& directory);
  void UpdateLosses();

  NodeLoop* const node_;
  const Clock* const clock_;
  std::vector<std::string> unchecked_;  // directories that may have an accepted loss
};

}  // namespace carillon
