#pragma once

#include <condition_variable>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <thread>

#include "feed/documents.h"
#include "server/feed/view_refresh.h"
#include "server/feed/view_upkeep.h"
#include "server/query/query_run.h"

namespace carillon {

// Keeps the groups of views: one thread that does what ViewUpkeep and ViewRefresh decide. It tells
// members of the hours of their pieces that have changed here.
//
// It also asks for the hour that has begun now and then, so that the members have most of it in
// memory when somebody else asks.
class ViewKeeper {
 public:
  // All of `parts`, and `told`, outlive it. `told`: what other members say has changed.
  ViewKeeper(const NodeContext& parts, ChangedHours* told);
  ~ViewKeeper();  // Stop
  void Stop();

 private:
  void Loop();
  // Whether there is more to do at once.
  StatusOr<bool> KeepAll();
  Status FollowDefinitions();
  void FollowRing();
  void HearChanges();
  void LookAt(const ViewUpkeep::Piece& piece);
  Status CarryOut(const MaintainedView& view, const ViewPiece& piece);
  StatusOr<ViewRefresh::Made> Make(const MaintainedView& view, const EpochRange& range);
  void WarmUp(std::uint64_t now);
  std::uint64_t Now() const { return WallSeconds(parts_.clock->WallNow()); }

  const NodeContext parts_;
  ChangedHours* const told_;
  const CancelFlag stopping_ = std::make_shared<std::atomic<bool>>(false);
  ViewUpkeep upkeep_;
  DefinitionCache::Lines definitions_;
  std::vector<MaintainedView> defined_;  // of them
  std::vector<MaintainedView> views_;    // those that can be kept now
  std::optional<ChunkOwners> places_;
  std::set<std::string> warned_;  // of whose trouble the log has told
  std::uint64_t warmed_ = 0;      // the second until which WarmUp has asked
  std::mutex mutex_;
  std::condition_variable wake_;
  std::thread thread_;
};

}  // namespace carillon
