#pragma once

#include <functional>

#include "server/feed/follower_service.h"

namespace carillon {

// Serves consumers' requests for the batches of their consumer groups. A request for a group that
// another node runs is forwarded to that node. Threads: any, at once.
class GroupService {
 public:
  static constexpr std::size_t kMaxResultBytes = 1000;  // of a batch that is done

  // `followers` and the objects that `parts` points to must outlive the service.
  GroupService(const NodeContext& parts, FollowerService* followers)
      : parts_(parts), followers_(followers) {}

  using Done = std::function<void(StatusOr<v1::TakeBatchesResponse>)>;
  // Records the batches that a consumer has finished, and gives it new ones. `done` is called once,
  // from any thread. NOT_FOUND: no such group. INVALID_ARGUMENT: the result of a finished batch
  // exceeds kMaxResultBytes. UNAVAILABLE: the consumer should retry.
  void Take(v1::TakeBatchesRequest request, Done done);
  // Serves a serialized TakeBatchesRequest that another node has forwarded, and never forwards it
  // again.
  void TakeHere(v1::TakeBatchesRequest request, std::function<void(StatusOr<Rope>)> done);

 private:
  const NodeContext parts_;
  FollowerService* const followers_;
};

}  // namespace carillon
