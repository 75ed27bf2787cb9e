#include "feed/sent_seconds.h"

#include <ranges>
#include <utility>

namespace carillon {

SentSeconds::SentSeconds(const EpochRange& earlier, TailPosition::Digests newest)
    : earlier_(earlier),
      newest_(std::move(newest)),
      order_(std::from_range, std::views::keys(newest_)) {}

SentSeconds::Send SentSeconds::Decide(const Listed& second) {
  const Epoch epoch = second.epoch;
  const auto digest = static_cast<std::uint32_t>(second.digest);
  const EpochRange only = EpochsFrom(epoch.value(), epoch.value() + 1);
  const bool is_owed = owed_.erase(epoch) > 0 || !second.is_sent;
  if (!is_owed && !second.has_new_chunks && !second.has_new_removals) return Send::kNew;
  const bool is_in_doubt =
      earlier_.first <= epoch && epoch < earlier_.limit && !known_again_.Overlaps(only);
  if (is_in_doubt) known_again_.Add(only);
  const auto sent = newest_.find(epoch);
  if (!is_owed && sent != newest_.end() && sent->second == digest) return Send::kNothing;
  const bool is_whole = is_owed || is_in_doubt || second.has_new_removals;
  if (is_whole || second.is_fully_known) decided_[epoch] = digest;
  if (second.is_sent) unsent_.insert(epoch);
  return is_whole ? Send::kWhole : Send::kNew;
}

void SentSeconds::HandleSent(Epoch epoch, bool is_partial) {
  unsent_.erase(epoch);
  newest_.erase(epoch);
  std::erase(order_, epoch);
  if (auto decided = decided_.extract(epoch); decided && !is_partial) {
    newest_.insert(std::move(decided));
    order_.push_back(epoch);
  }
  if (order_.size() <= TailPosition::kMaxDigests) return;
  newest_.erase(order_.front());
  order_.pop_front();
}

void SentSeconds::HandleDropped(Epoch epoch) {
  unsent_.erase(epoch);
  decided_.erase(epoch);
  owed_.insert(epoch);
}

}  // namespace carillon
