#include "server/feed/dictionary_keeper.h"

#include <algorithm>

#include "base/log.h"
#include "feed/dictionaries.h"
#include "server/shell/node_loop.h"

namespace carillon {

DictionaryKeeper::DictionaryKeeper(NodeLoop* node, BucketStore* store)
    : store_(store), upkeep_(std::make_shared<DictionaryUpkeep>(store)) {
  node->SetPutCheck([upkeep = upkeep_](const PutChunkInput& put) {
    return upkeep->CheckPut(put.bucket, put.key, put.value);
  });
}

void DictionaryKeeper::Poll() {
  if (stopping_ || thread_.is_running() || !store_->FindBucket(kDictionaryBucket)) return;
  thread_.Start([this] { Loop(); });
}

void DictionaryKeeper::Stop() {
  stopping_ = true;
  thread_.Stop();
}

void DictionaryKeeper::Loop() {
  constexpr Duration kShortestPause = std::chrono::seconds(3);
  constexpr Duration kLongestPause = std::chrono::minutes(1);
  constexpr int kPausesPerList = 200;  // a long list is read less often
  constexpr Duration kSweepEvery = std::chrono::minutes(10);
  const Clock& clock = store_->clock();
  Instant sweep_at = clock.Now();
  for (Duration pause{}; thread_.Pause(pause);) {
    const Instant began = clock.Now();
    const bool is_listed = upkeep_->Refresh().ok();
    pause = is_listed
                ? std::clamp((clock.Now() - began) * kPausesPerList, kShortestPause, kLongestPause)
                : kShortestPause;
    if (!is_listed || clock.Now() < sweep_at) continue;
    const Status swept = upkeep_->Sweep([this] { return stopping_.load(); });
    if (!swept.ok() && !stopping_) LogInfo("retired dictionaries stay for now: {}", Message(swept));
    sweep_at = clock.Now() + kSweepEvery;
  }
}

}  // namespace carillon
