#include "collector/pipeline/intake_replay.h"

#include <algorithm>

#include "base/model/bucket.h"
#include "collector/pipeline/request_check.h"

namespace carillon {

StatusOr<ReplayedRequest> IntakeReplay::Read(SpoolItem item) {
  const SharedBytes value(std::move(item.value));
  RETURN_IF_ERROR(DecodeRequest(value.view(), &request_));
  // Chunks are limited by what the configuration says now: what is larger is in one of its own.
  RETURN_IF_ERROR(CheckRequest(request_, kMaxChunkBytesLimit));
  ReplayedRequest read;
  KeptRequest& kept = read.kept;
  kept = {.number = item.place.number,
          .events = request_.events.size(),
          .value = value,
          .claims = ClaimsOf(request_),
          .fates = FindFates(item.place.number, request_.events.size()),
          .recovered = true};
  read.left = static_cast<std::size_t>(
      std::count(kept.fates.begin(), kept.fates.end(), EventFate::kStored));
  if (kept.claims == nullptr) return read;
  kept.claims->owner = RequestOwner(value.view());
  read.stored_ids = FindStoredIds(kept);
  if (kept.claims->owner != group_) {
    read.ended_group = std::exchange(group_, kept.claims->owner);
  }
  return read;
}

std::vector<EventFate> IntakeReplay::FindFates(std::uint64_t number, std::size_t events) {
  std::vector<EventFate> fates(events, EventFate::kStored);
  while (next_covered_ < covered_.size() && covered_[next_covered_].request < number) {
    ++next_covered_;
  }
  for (; next_covered_ < covered_.size() && covered_[next_covered_].request == number;
       ++next_covered_) {
    const std::uint32_t place = covered_[next_covered_].place;
    if (place < fates.size()) fates[place] = EventFate::kCovered;
  }
  return fates;
}

std::vector<ClaimId> IntakeReplay::FindStoredIds(const KeptRequest& kept) const {
  std::vector<ClaimId> ids;
  for (std::uint32_t i = 0; i < kept.fates.size(); ++i) {
    const ClaimId id = kept.claims->ids[i];
    if (kept.fates[i] != EventFate::kCovered || id == ClaimId()) continue;
    const CoveredEvent place{kept.number, i};
    if (!std::binary_search(dropped_.begin(), dropped_.end(), place)) ids.push_back(id);
  }
  return ids;
}

}  // namespace carillon
