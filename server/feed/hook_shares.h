#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/process/budget.h"
#include "base/time/clock.h"
#include "feed/hooks/share_messages.h"
#include "server/local/chunk_owners.h"

namespace carillon {

// How the owner of a hook on all nodes reaches the nodes.
struct HookPeers {
  using Done = std::function<void(StatusOr<Bytes>)>;
  // A snapshot of the ring, and of the nodes that are up.
  std::function<ChunkOwners()> owners;
  // Passes a request to HookCalls::Start of `member`, which may be this node. It does not wait, and
  // calls `done` once, from any thread.
  std::function<void(const Member& member, const Bytes& request, Done done)> ask;
  std::shared_ptr<Budget> memory;  // for responses; null: they are not charged
};

// Has the programs on all nodes process seconds of one hook, and joins their responses.
//
// A chunk goes to its first live replica (ChunkOwners::Of), as in a query. If that node goes down
// or its program fails, the chunk goes to the next replica. After the last replica, one other node
// fetches it. A chunk is in one request at a time, and the reply to an abandoned request is
// ignored, so the result of a second counts each chunk once.
//
// Threads: one caller at a time. No call waits.
class HookShares {
 public:
  static constexpr Duration kSlowAfter = std::chrono::seconds(5);

  // `clock` outlives it.
  HookShares(Hook hook, HookPeers peers, const Clock* clock);

  // Begins to deliver a second. Requires: it is not being delivered.
  void Start(std::uint64_t epoch, HookMark mark, HookLack lack, std::vector<ChunkInfo> chunks);
  // Takes in the replies that have come, and passes the chunks of failed requests to other nodes.
  void Poll();
  // Ends the delivery of a second, and returns its outcome: all responses, or else a failure that
  // names a node. nullopt: a node is still working on it. Requires: Start.
  std::optional<HookAnswer> Take(std::uint64_t epoch);

  // Names the nodes whose program has failed in its last request, or has not finished a request
  // within kSlowAfter. Empty: there is none.
  std::string DescribeNodes() const;

 private:
  struct Inbox;
  struct Work {  // some chunks of one second
    std::uint64_t epoch = 0;
    std::vector<ChunkInfo> chunks = {};
    std::set<std::string> tried = {};  // the names of the nodes that have had them
    bool is_last_try = false;          // they have left their replicas
    HookAnswer failure = {};           // of those nodes
    std::string node = {};             // that has them now
    Instant since = {};
  };
  struct Delivery {
    HookMark mark = HookMark::kNew;
    HookLack lack = {};
    std::size_t requests = 0;  // without a reply
    Bytes events = {};
    Lease memory = {};  // for `events`
    HookAnswer failure = {};
  };

  void Assign(const ChunkOwners& owners, Work work);
  std::size_t ChooseFetcher(const ChunkOwners& owners, const Work& work) const;
  void Ask(const Member& member, Work work);
  void HandleReply(const ChunkOwners& owners, std::uint64_t id, const StatusOr<SharedBytes>& bytes);
  void NoteFailing(const std::string& node, const std::string& trouble);
  static void AddEvents(Delivery* delivery, ByteSpan events);

  const Hook hook_;
  const HookPeers peers_;
  const Clock* const clock_;
  const std::shared_ptr<Inbox> inbox_;
  std::map<std::uint64_t, Delivery> deliveries_;  // by second
  std::map<std::uint64_t, Work> asked_;           // by the id of the request
  std::uint64_t last_id_ = 0;
  std::map<std::string, std::string> failing_;  // the error of each such node
  Instant log_at_ = Instant::min();             // of the next failure, at the earliest
};

}  // namespace carillon
