#include "collector/pipeline/bucket_seals.h"

#include <algorithm>
#include <cstdint>

namespace carillon {
namespace {

Epoch StopBeforeOpenOf(const std::string& bucket, const std::map<std::string, Epoch>& open,
                       Epoch epoch) {
  const auto found = open.find(bucket);
  return found == open.end() ? epoch : StopBefore(found->second, epoch);
}

}  // namespace

Epoch StopBefore(Epoch open, Epoch epoch) {
  return open <= epoch ? Epoch(std::max<std::uint64_t>(open.value(), 1) - 1) : epoch;
}

// The outbox does not know which chunks are late, and may always have one of a second after the
// seal. An older barrier ignores the chunks that came after it, so it is reached.
void BucketSeals::Advance(Epoch closed, const std::map<std::string, Epoch>& unwritten,
                          const OutboxLog& outbox) {
  const OutboxId last_chunk = outbox.last_chunk();
  for (auto& [name, bucket] : behind_) {  // the clock may have been set back
    bucket.barrier.epoch =
        StopBeforeOpenOf(name, unwritten, std::min(bucket.barrier.epoch, closed));
  }
  if (!behind_.empty()) AdvanceToBarriers(outbox);
  const std::map<std::string, Epoch> waiting = outbox.FirstWaiting([&](const std::string& name) {
    return OutboxLog::After{.epoch = Of(name), .last = last_chunk};
  });
  for (const auto* open : {&unwritten, &waiting}) {
    for (const auto& [name, second] : *open) behind_.try_emplace(name, Behind{.sealed = newest_});
  }
  for (auto& [name, bucket] : behind_) {
    const Epoch written = StopBeforeOpenOf(name, unwritten, closed);
    bucket.sealed = std::max(bucket.sealed, StopBeforeOpenOf(name, waiting, written));
    if (bucket.sealed >= bucket.barrier.epoch) bucket.barrier = {written, last_chunk};
  }
  newest_ = std::max(newest_, closed);
  std::erase_if(behind_, [this](const auto& one) { return one.second.sealed >= newest_; });
}

void BucketSeals::AdvanceToBarriers(const OutboxLog& outbox) {
  const std::map<std::string, Epoch> waiting = outbox.FirstWaiting([&](const std::string& name) {
    const auto found = behind_.find(name);
    if (found == behind_.end()) return OutboxLog::After{.epoch = Epoch(kMaxEpoch)};
    return OutboxLog::After{.epoch = found->second.sealed,
                            .last = found->second.barrier.last_chunk};
  });
  for (auto& [name, bucket] : behind_) {
    bucket.sealed = std::max(bucket.sealed, StopBeforeOpenOf(name, waiting, bucket.barrier.epoch));
  }
}

Epoch BucketSeals::Of(std::string_view bucket) const {
  const auto found = behind_.find(bucket);
  return found == behind_.end() ? newest_ : found->second.sealed;
}

Epoch BucketSeals::OfAll() const {
  Epoch least = newest_;
  for (const auto& [name, bucket] : behind_) least = std::min(least, bucket.sealed);
  return least;
}

}  // namespace carillon
