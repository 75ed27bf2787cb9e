#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "feed/alerts/alert_sink.h"
#include "feed/follower_set.h"
#include "server/feed/group_sink.h"
#include "server/feed/hook_sink.h"
#include "server/feed/record_janitor.h"
#include "server/feed/view_sink.h"

namespace carillon {

// Runs the views, hooks, consumer groups, and alerts that the catalog defines, as far as this node
// owns them. It has no thread: FollowerService drives it.
//
// Threads: one caller at a time. Tick and Take wait for the cluster.
class Followers {
 public:
  static constexpr Duration kTickEvery = std::chrono::milliseconds(250);

  struct Parts {  // all outlive it
    BucketStore* store = nullptr;
    SharedFeed* feed = nullptr;
    ViewComputer* computer = nullptr;
    HookPost post;
    HookPeers hook_peers;
    FollowerSet::Executor executor;
    FeedMutations mutations = {};
    AlertServices alerts = {};  // without `run_query`, it runs no alerts
    // Is called with the name of a hook whose definition has changed or was removed.
    std::function<void(const std::string&)> on_hook_ended = {};
  };
  explicit Followers(Parts parts);
  ~Followers();  // Requires: Close was called, and the executor's tasks have ended.
  Followers(const Followers&) = delete;
  Followers& operator=(const Followers&) = delete;

  // Reads the change feed and the changed definitions, and starts each follower's next step of work
  // (its turn) if that is due. Call it every kTickEvery. It sends no requests while the cluster has
  // no system bucket. A node that runs no view, hook, or group reads the feed only to learn of new
  // definitions, and so less often.
  void Tick();
  // Passes consumers' requests for batches to their groups, using the current definitions.
  // NOT_FOUND: no such group.
  void Take(std::vector<GroupCall> calls);
  // Makes all followers store their progress, and fail the consumers' requests for batches that are
  // still waiting.
  void Close() { set_.Close(); }
  // The status of each follower that this node runs. Any thread may call it.
  std::vector<FollowerStatus> Statuses() { return set_.Statuses(); }

 private:
  // A definition that this version can run.
  struct Definition {
    FollowerSpec spec;
    std::string identity;  // if it changes, the follower is replaced by a new one
    std::uint64_t generation = 0;
    std::function<std::shared_ptr<Sink>()> make;
  };
  using Definitions = std::map<ChunkKey, Definition>;
  struct Running {
    std::string name;  // of its spec
    std::string identity;
    std::shared_ptr<Sink> sink;
  };
  struct Shelf {  // one system bucket
    Shelf(BucketStore* store, RecordJanitor::Kind of)
        : kind(std::move(of)), lines(store, kind.bucket) {}
    const RecordJanitor::Kind kind;
    DefinitionCache lines;
    std::atomic<bool> is_stale = true;
    DefinitionCache::Lines applied;
    bool has_janitor = false;
    std::map<std::string, Running> running;  // by the names of their definitions
  };

  Status Refresh(bool needs_news);
  Definitions Parse(const std::vector<StoredLine>& lines, const std::string& type) const;
  std::optional<Definition> ParseOne(const StoredLine& line) const;
  void Apply(Shelf* shelf);
  void AddJanitor(Shelf* shelf);
  void PassRequests(const Shelf& shelf);

  const Parts parts_;
  FollowerSet set_;
  Shelf views_;
  Shelf hooks_;
  Shelf groups_;
  Shelf alerts_;
};

}  // namespace carillon
