#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "server/shell/start_files.h"
#include "tests/sim/cluster/cluster_peers.h"

namespace carillon {

// The first start of a simulated node: NodeStart, as a real node runs it, on the disk of the node's
// machine, with its questions on the simulated network. When it has come to its end the node runs.
// The process can be killed at any operation of its disk (SimulatedFileSystem::StopAfter) and at
// any message, and be started again. One object is one node's process after process.
class FirstStart {
 public:
  // `seed`: whom to ask, each time; null: the node was told of no member.
  FirstStart(ClusterShared* shared, ClusterNode* node, std::function<ClusterNode*()> seed)
      : shared_(shared), node_(node), seed_(std::move(seed)) {}

  // Requires: the node is down, no start is under way.
  void Begin();
  // The process dies when it has sent, or received, so many more messages; 0: as it sends the next.
  void KillAtMessage(std::uint64_t message) { kill_at_ = messages_ + message; }

  // The process dies now. Requires: a start is under way.
  void Kill();

  // How the last start ended; nullopt: it has not. CANCELLED: the process was killed.
  const std::optional<Status>& outcome() const { return outcome_; }
  bool has_begun() const { return process_ != 0; }
  std::uint64_t messages() const { return messages_; }

 private:
  void Go(const StartStep& step);
  void Ask(const RequestJoin& question);
  void Open(const OpenNode& open);
  void End(Status status);
  bool IsKilledByMessage();
  // Runs `act` after a time, unless the process ended meanwhile.
  void After(std::uint64_t delay, std::function<void()> act);

  ClusterShared* const shared_;
  ClusterNode* const node_;
  const std::function<ClusterNode*()> seed_;
  std::uint64_t process_ = 0;
  std::uint64_t messages_ = 0;
  std::optional<std::uint64_t> kill_at_;
  std::optional<NodeStart> start_;
  std::optional<StartFiles> files_;
  std::optional<Status> outcome_;
};

}  // namespace carillon
