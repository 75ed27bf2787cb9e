#pragma once

#include <functional>

#include "server/feed/follower_service.h"

namespace carillon {

// Serves the members of consumer groups. A request for a group that another node runs is forwarded
// to that node. Threads: any, at once.
class GroupService {
 public:
  static constexpr std::size_t kMaxResultBytes = 1000;  // of a batch that is done

  // All of `parts`, and `followers`, outlive it.
  GroupService(const NodeContext& parts, FollowerService* followers)
      : parts_(parts), followers_(followers) {}

  using Done = std::function<void(StatusOr<v1::TakeBatchesResponse>)>;
  // `done` is called once, from any thread. NOT_FOUND: no such group.
  // INVALID_ARGUMENT: too long a result. UNAVAILABLE: ask again.
  void Take(v1::TakeBatchesRequest request, Done done);
  // For a request that another node has forwarded. It is not forwarded again.
  void TakeHere(const SharedBytes& request, std::function<void(StatusOr<Rope>)> done);

 private:
  const NodeContext parts_;
  FollowerService* const followers_;
};

}  // namespace carillon
