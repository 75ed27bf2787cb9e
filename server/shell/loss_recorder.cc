#include "server/shell/loss_recorder.h"

#include <algorithm>
#include <future>
#include <memory>
#include <optional>

#include "base/model/epoch_set.h"
#include "ring/state/losses.h"
#include "server/node/node_view.h"
#include "server/shell/node_loop.h"
#include "server/shell/state_change.h"
#include "storage/accepted_loss.h"

namespace carillon {

void LossRecorder::Poll() {
  const auto suspected = node_->TakeSuspectedLosses();
  if (node_->state()->level < kLevel9) return;
  for (const auto& [bucket, second] : suspected) {
    const auto record = [bucket = bucket, second = second,
                         now = WallSeconds(clock_->WallNow())](const ClusterState& state) {
      return WithLostSecond(state, bucket, second, now);
    };
    // After a failure, the next reader of that second raises the suspicion again.
    if (!record(*node_->state()).ok() || !HasLostChunk(bucket, second)) continue;
    if (!AwaitStateChange(node_, *clock_, record)) break;
  }
  std::erase_if(unchecked_, [this](const std::string& one) { return RecordAcceptedLoss(one); });
  if (!node_->state()->losses.empty()) UpdateLosses();
}

bool LossRecorder::HasLostChunk(const std::string& bucket, Epoch second) {
  const auto answer = std::make_shared<std::promise<bool>>();
  std::future<bool> future = answer->get_future();
  const RequestId request = node_->NewRequest();
  node_->Ask(request,
             ListSecondsInput{.request = request,
                              .bucket = bucket,
                              .range = EpochsFrom(second.value(), second.value() + 1),
                              .filter = {},
                              .lost = LostChunks::kSought},
             [answer](const Answer& done) {
               const auto* const page = std::get_if<SecondsAnswer>(&done.value);
               answer->set_value(page != nullptr && !page->partial && !page->lost.empty());
             });
  return future.wait_for(std::chrono::seconds(2)) == std::future_status::ready && future.get();
}

// True: nothing is left to do.
bool LossRecorder::RecordAcceptedLoss(const std::string& directory) {
  const StatusOr<std::optional<EpochRange>> seconds =
      ReadAcceptedLoss(MachineFileSystem(), directory);
  if (!seconds.ok() || !*seconds) return seconds.ok();
  const auto record = [seconds = **seconds](const ClusterState& state) {
    return WithDiskGivenUp(state, seconds);
  };
  return AwaitStateChange(node_, *clock_, record) &&
         ForgetAcceptedLoss(MachineFileSystem(), directory).ok();
}

void LossRecorder::UpdateLosses() {
  bool gives_up_more = false;
  node_->Look([&](const Node& node) {
    gives_up_more = RemovesRunningNode(node.state(), PlanFactsOf(node));
  });
  std::optional<Epoch> end;
  if (!gives_up_more) end = Epoch(WallSeconds(clock_->WallNow()) + 1);
  const std::uint64_t settled = WallSeconds(clock_->SettledNow().value_or(WallTime()));
  AwaitStateChange(node_, *clock_, [end, settled](const ClusterState& state) {
    return WithLossesUpdated(state, end, settled);
  });
}

}  // namespace carillon
