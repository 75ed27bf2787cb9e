#pragma once

#include <condition_variable>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "server/feed/group_runner.h"

namespace carillon {

// Answers the members of consumer groups: those whose batches this node shares out itself, others
// by asking the node that does. Threads: any, at once.
class GroupService {
 public:
  static constexpr std::size_t kMaxResultBytes = 1000;  // of a batch that is done

  // All of `parts` outlives it.
  explicit GroupService(const NodeContext& parts)
      : parts_(parts), definitions_(parts.store, kGroupsBucket) {}
  ~GroupService() { Stop(); }

  // Until then calls wait. Requires: the node has started.
  void Start();
  // Answers what waits, and what comes later, with UNAVAILABLE.
  void Stop();

  using Done = std::function<void(StatusOr<v1::TakeBatchesResponse>)>;
  // `done` is called once, from any thread. NOT_FOUND: no such group.
  // INVALID_ARGUMENT: too long a result. UNAVAILABLE: ask again.
  void Take(v1::TakeBatchesRequest request, Done done);
  // What another node was asked: it is answered here, or not at all.
  void TakeHere(const SharedBytes& request, std::function<void(StatusOr<Rope>)> done);

 private:
  void Loop();
  Status Follow();
  void Dispatch(GroupCall call);

  const NodeContext parts_;
  std::mutex mutex_;
  std::condition_variable wake_;
  std::map<std::string, std::unique_ptr<GroupRunner>> runners_;
  std::vector<GroupCall> unknown_;  // their groups may be defined by now
  bool stopping_ = false;
  DefinitionCache definitions_;
  DefinitionCache::Lines followed_;  // what the runners are by
  std::thread thread_;
};

}  // namespace carillon
