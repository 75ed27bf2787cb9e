#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

#include "server/feed/hook_calls.h"
#include "server/feed/hook_shares.h"
#include "tests/sim/feed/sim_store.h"

namespace carillon {

// A hook on all nodes whose programs count the events of their shares and sum their ids, and the
// links on which its owner reaches the nodes. In most worlds the program of one node never works:
// it is down, fails, or hangs. During the storm, the others fail now and then.
class SumHook {
 public:
  // Both return the same rows once the hook has caught up.
  static constexpr char kSqlOfEvents[] = "SELECT epoch, count(*), sum(id) FROM shop GROUP BY 1";
  static constexpr char kSqlOfResults[] = "SELECT epoch, sum(n), sum(ids) FROM pages GROUP BY 1";

  struct Node {
    const ClusterNode* node = nullptr;
    const SimStore* store = nullptr;  // of its present life
    HookCalls* calls = nullptr;       // null: the node does not run
  };
  using FindNode = std::function<Node(const NodeId&)>;

  SumHook(ClusterShared* shared, Fibers* fibers, FindNode find_node);

  const Hook& hook() const { return hook_; }
  // For one life of a node. Requires: `store` is alive.
  HookPeers PeersOf(const ClusterNode* node, const SimStore* store);
  // The program on the node with this number. On a fiber.
  HookAnswer Post(std::size_t node, ByteSpan body);

 private:
  enum class Fault : std::uint8_t { kNone, kDown, kFails, kHangs, kCount };

  // Runs `arrive` when a message gets there. If it is lost, fails `done` later.
  void Send(std::size_t from, std::size_t to, const HookPeers::Done& done, EventQueue::Act arrive);
  void Ask(const Node& owner, const NodeId& to, const Bytes& request, const HookPeers::Done& done);

  ClusterShared* const shared_;
  Fibers* const fibers_;
  const FindNode find_node_;
  const Hook hook_;
  const std::size_t faulty_node_;
  const Fault fault_;
};

}  // namespace carillon
