#include "tests/sim/feed/sum_hook.h"

#include <memory>
#include <numeric>
#include <utility>

#include "server/local/local_inputs.h"
#include "tests/sim/cluster/cluster_history.h"
#include "tests/sim/feed/feed_ledger.h"

namespace carillon {

SumHook::SumHook(ClusterShared* shared, Fibers* fibers, FindNode find_node)
    : shared_(shared),
      fibers_(fibers),
      find_node_(std::move(find_node)),
      hook_{.name = "sums",
            .url = "http://127.0.0.1:1/",
            .bucket = kSimBucketOfFeed,
            .types = {},
            .events = true,
            .store = fmt::format("{}:SUM", kSimBucketOfView),
            .parallel = 1 + shared->random.Below(4)},
      faulty_node_(shared->random.Below(shared->settings.nodes_least)),
      fault_(static_cast<Fault>(shared->random.Below(static_cast<std::uint64_t>(Fault::kCount)))) {}

HookPeers SumHook::PeersOf(const ClusterNode* node, const SimStore* store) {
  const auto look = [node, store] { return OwnersSeenBy(node->node(), store->clock().Now()); };
  const auto owners = [look, store, last = std::make_shared<ChunkOwners>(look())] {
    if (store->is_alive()) *last = look();
    return *last;
  };
  const auto ask = [this, node, store](const Member& member, const Bytes& request,
                                       const HookPeers::Done& done) {
    if (!store->is_alive()) return done(Unavailable("the owner has crashed"));
    Ask({.node = node, .store = store}, member.node, request, done);
  };
  return {.owners = owners, .ask = ask, .memory = nullptr};
}

void SumHook::Send(std::size_t from, std::size_t to, const HookPeers::Done& done,
                   EventQueue::Act arrive) {
  const auto delay = from == to ? 0 : shared_->network.Delay(from, to, /*is_large=*/false);
  if (delay) return shared_->events.After(*delay, std::move(arrive));
  shared_->events.After(shared_->random.Below(13 * kSecond),
                        [done] { done(Unavailable("the link is silent")); });
}

void SumHook::Ask(const Node& owner, const NodeId& to, const Bytes& request,
                  const HookPeers::Done& done) {
  const ClusterNode* const node = find_node_(to).node;
  if (node == nullptr) return done(Unavailable("no such node"));
  const std::size_t from = owner.node->number();
  Send(from, node->number(), done, [=, this] {
    const Node asked = find_node_(to);
    if (asked.calls == nullptr) return done(Unavailable("connection refused"));
    const auto reply = [=, this](const StatusOr<Bytes>& bytes) {
      if (!asked.store->is_alive()) return done(Unavailable("connection reset"));
      Send(node->number(), from, done, [done, bytes] { done(bytes); });
    };
    asked.calls->Start(request, std::bind_front(&SimStore::is_alive, owner.store), reply);
  });
}

HookAnswer SumHook::Post(std::size_t node, ByteSpan body) {
  const Fault fault = node == faulty_node_ ? fault_ : Fault::kNone;
  if (fault == Fault::kDown) return {.kind = HookAnswer::Kind::kAway, .trouble = "down"};
  if (fault == Fault::kHangs) {
    fibers_->Sleep(static_cast<std::uint64_t>(kHookTimeout.count()) * kSecond);
  }
  fibers_->Sleep(shared_->random.Below(shared_->random.OneIn(10) ? 3 * kSecond : kSecond / 5));
  if (fault != Fault::kNone || (shared_->storm && shared_->random.OneIn(10))) {
    return {.kind = HookAnswer::Kind::kFailed, .trouble = "not now"};
  }
  const EventIds ids = IdsOfLines(body);
  if (ids.empty()) return {};
  return {.body = fmt::format("{{\"n\":{},\"ids\":{}}}\n", ids.size(),
                              std::accumulate(ids.begin(), ids.end(), std::uint64_t{0}))};
}

}  // namespace carillon
