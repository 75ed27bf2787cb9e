#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/feed/hook_post.h"
#include "tests/sim/cluster/cluster_history.h"
#include "tests/sim/feed/feed_members.h"
#include "tests/sim/feed/sim_environment.h"
#include "tests/sim/feed/sum_hook.h"

namespace carillon {

// Everything above the core at once: the writers and deleters of a FeedLedger, and a view, a hook,
// three consumer groups, and an export that follow them. Each node runs the shipped Scheduler
// and FollowerService, and with ClusterSettings::jobs the JobRunner and the DictionaryKeeper.
// Queries run the node's readers of views, counts, and lists.
//   I25 a deleted event never returns.
//   I26 every other acknowledged event is stored exactly once.
//   I27 in the end every follower has what is stored: within 10 s while nobody is away.
//   I28 no event comes to a consumer in two batches.
//   I29 at any time a query on the view says what the events say, or is partial.
//   I30 the same holds for a node's stored counts.
// With ClusterSettings::sum_hook the only follower is a SumHook, and I27 says that its stored
// results add up to the events' sums in every second.
class FeedWorld {
 public:
  FeedWorld(ClusterShared* shared, const SimStore::Nodes* nodes);
  ~FeedWorld();
  FeedWorld(const FeedWorld&) = delete;
  FeedWorld& operator=(const FeedWorld&) = delete;

  static void AddBuckets(const ClusterSettings& settings, ClusterState* state);

  void Start();
  // Writers and deleters end their work. Then the world waits for the followers, and complains if
  // they do not get there.
  void Stop() { ledger_.Stop(); }
  bool is_checked() const { return is_checked_; }
  // Followers and members end.
  void End() { fibers_.End(); }

  // Instead of Start, for a world that has its own writers and checks: runs only the export.
  const FeedMembers& StartExport();

  const FeedLedger& ledger() const { return ledger_; }

 private:
  struct Life;      // of a node
  struct Services;  // of a Life
  using Rows = std::set<std::string>;

  void Define(const std::string& bucket, const std::string& type, const std::string& name,
              const std::string& line);
  void StartSumHook();
  void WatchNodes();
  void RunLife(Life* life);
  Life* AnyLife();
  StatusOr<v1::TakeBatchesResponse> TakeBatches(const v1::TakeBatchesRequest& request);
  Status RunJob(const DeletionRequest& request);
  HookAnswer Post(const Life& life, std::string_view query, ByteSpan body);

  // These are UNAVAILABLE also if the answer is partial.
  static StatusOr<Rows> AskView(Life* life, const EpochRange& range);
  StatusOr<Rows> AskEvents(const std::string& select, const EpochRange& range,
                           const std::string& bucket = kSimBucketOfFeed);
  void WatchView();
  static StatusOr<Rows> AskCounts(Life* life, const EpochRange& range);
  void KeepCounts(Life* life);
  void WatchCounts();
  StatusOr<std::string> CheckStoredView();
  StatusOr<std::string> CheckSums();
  StatusOr<std::string> CheckFollowers();
  void StoreDictionaries();
  void CheckDictionaries();
  void ReplaceFollowers();
  void CheckInTheEnd();

  ClusterShared* const shared_;
  const SimStore::Nodes* const nodes_;
  Fibers fibers_;
  SimEnvironment environment_{shared_, &fibers_};
  SimStore client_;
  FeedLedger ledger_;
  std::vector<std::unique_ptr<FeedMembers>> groups_;
  std::unique_ptr<SumHook> sum_hook_;  // null: the world has none
  std::vector<std::unique_ptr<Life>> lives_;
  std::map<std::size_t, Life*> newest_lives_;           // by the node's number
  std::map<std::uint64_t, std::set<EventIds>> posted_;  // what the hook has had of each second
  bool sinks_are_down_ = false;  // the hook's program and the members, until writers have ended
  bool has_dictionaries_ = false;
  bool is_checked_ = false;
};

}  // namespace carillon
