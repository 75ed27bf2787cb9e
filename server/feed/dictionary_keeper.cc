#include "server/feed/dictionary_keeper.h"

#include <algorithm>

#include "base/process/log.h"
#include "feed/dictionaries.h"
#include "server/node/protocol/input.h"

namespace carillon {

DictionaryKeeper::DictionaryKeeper(const Runtime& runtime)
    : clock_(&runtime.store->clock()),
      upkeep_(std::make_shared<DictionaryUpkeep>(runtime.store)),
      watch_(runtime, kDictionaryBucket),
      tasks_(runtime.scheduler) {}

std::function<Status(const PutChunkInput&)> DictionaryKeeper::PutCheck() const {
  return [upkeep = upkeep_](const PutChunkInput& put) {
    return upkeep->CheckPut(put.bucket, put.key, put.value);
  };
}

void DictionaryKeeper::Start() {
  tasks_.Add({.name = "dictionaries", .first_pause = std::chrono::seconds(2), .step = [this] {
                return Step();
              }});
}

Duration DictionaryKeeper::Step() {
  constexpr Duration kShortestPause = std::chrono::seconds(3);
  constexpr Duration kLongestPause = std::chrono::minutes(1);
  constexpr int kPausesPerList = 200;  // a long list is read less often
  Duration list_time{0};
  const Status listed = watch_.ReadIfChanged([&] {
    const Instant began = clock_->Now();
    RETURN_IF_ERROR(upkeep_->Refresh());
    list_time = clock_->Now() - began;
    needs_sweep_ = true;
    return OkStatus();
  });
  if (listed.ok()) SweepIfDue();
  return std::clamp(list_time * kPausesPerList, kShortestPause, kLongestPause);
}

void DictionaryKeeper::SweepIfDue() {
  constexpr Duration kSweepEvery = std::chrono::minutes(10);
  if (!needs_sweep_ || clock_->Now() < sweep_at_) return;
  const Status swept = upkeep_->Sweep([this] { return tasks_.stopping().load(); });
  if (!swept.ok() && !tasks_.stopping()) {
    LogInfo("cannot remove retired compression dictionaries yet; will retry: {}", Message(swept));
  }
  needs_sweep_ = !swept.ok() || upkeep_->has_retired();
  sweep_at_ = clock_->Now() + kSweepEvery;
}

}  // namespace carillon
