// How the files of a FileTailer take turns. The file that has waited longest goes first, for the
// room in its tail's batch and for its tenant's quota.
#include <algorithm>
#include <utility>

#include "collector/tail/file_tailer.h"

namespace carillon {

// Whether there is more to be read at once.
bool FileTailer::Round() {
  ++round_;
  std::vector<Batch> batches(tails_.size());
  for (std::size_t i = 0; i < tails_.size(); ++i) batches[i].tail = &tails_[i];
  const bool more = ReadAll(&batches);
  Send(&batches);
  for (Batch& batch : batches) Finish(&batch);
  return more;
}

bool FileTailer::ReadAll(std::vector<Batch>* batches) {
  std::vector<std::pair<std::uint64_t, std::uint64_t>> order;
  for (const auto& [number, open] : open_) order.emplace_back(open.served, number);
  std::ranges::sort(order);
  bool more = false;
  for (const auto& [served, number] : order) {
    const auto tail = std::ranges::find(tails_, files_.Find(number)->tail, &TailOptions::name);
    Batch& batch = (*batches)[static_cast<std::size_t>(tail - tails_.begin())];
    if (batch.bytes >= kBatchBytes || batch.events.size() >= LinesAtOnce(*tail)) {
      more = true;
      continue;
    }
    const std::size_t advances = batch.advances.size();
    if (advances == 0) batch.served = served;
    more = ReadOne(number, &batch) || more;
    const auto open = open_.find(number);
    if (open != open_.end() && batch.advances.size() == advances) open->second.served = round_;
  }
  std::uint64_t behind = 0;
  for (const auto& [number, open] : open_) {
    const std::uint64_t offset = files_.Find(number)->offset;
    behind += open.limit.size > offset ? open.limit.size - offset : 0;
  }
  counts_.behind = behind;
  return more;
}

// Returns when each batch is stored or refused.
void FileTailer::Send(std::vector<Batch>* batches) {
  std::vector<std::pair<std::uint64_t, Batch*>> order;
  for (Batch& batch : *batches) order.emplace_back(batch.served, &batch);
  std::ranges::sort(order);
  for (const auto& next : order) {
    Batch& batch = *next.second;
    if (batch.events.empty()) {
      store_->Advance(batch.advances);
      continue;
    }
    {
      const std::lock_guard lock(mutex_);
      ++under_way_;
    }
    // On the intake's thread, so that no event of the batch can leave the intake before.
    keep_(batch.tail->tenant, &batch.events, [this, &batch](EdgeOutcome outcome) {
      if (outcome.status.ok()) store_->Advance(batch.advances);
      batch.outcome = std::move(outcome);
      const std::lock_guard lock(mutex_);
      if (--under_way_ == 0) kept_.notify_all();
    });
  }
  std::unique_lock lock(mutex_);
  kept_.wait(lock, [this] { return under_way_ == 0; });
}

}  // namespace carillon
