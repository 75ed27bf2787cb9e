#include "feed/groups/leases.h"

#include <algorithm>
#include <utility>

namespace carillon {

bool BatchLeases::IsFree(const BatchId& id, Instant now) const {
  const auto lease = leases_.find(KeyOf(id));
  return lease == leases_.end() || lease->second.until <= now;
}

bool BatchLeases::Take(const BatchId& id, const std::string& member, Instant now) {
  if (!IsFree(id, now)) return false;
  leases_[KeyOf(id)] = {.member = member, .since = now, .until = now + kLease};
  return true;
}

bool BatchLeases::Renew(const BatchId& id, const std::string& member, Instant now) {
  if (IsOthers(id, member, now)) return false;
  if (!Take(id, member, now)) leases_[KeyOf(id)].until = now + kLease;
  return true;
}

void BatchLeases::GiveBack(const BatchId& id, const std::string& member) {
  const auto lease = leases_.find(KeyOf(id));
  if (lease != leases_.end() && lease->second.member == member) leases_.erase(lease);
}

bool BatchLeases::IsOthers(const BatchId& id, const std::string& member, Instant now) const {
  const auto lease = leases_.find(KeyOf(id));
  return lease != leases_.end() && lease->second.member != member && lease->second.until > now;
}

void BatchLeases::Hear(const std::string& member, Instant now, Trouble trouble) {
  std::erase_if(leases_, [now](const auto& one) { return one.second.until <= now; });
  std::erase_if(heard_, [now](const auto& one) { return one.second.at + kLease <= now; });
  heard_[member] = {.at = now, .trouble = std::move(trouble)};
}

void BatchLeases::Leave(const std::string& member) {
  heard_.erase(member);
  std::erase_if(leases_, [&](const auto& one) { return one.second.member == member; });
}

std::vector<BatchLeases::MemberWork> BatchLeases::Members(Instant now) const {
  std::vector<MemberWork> members;
  for (const auto& [member, heard] : heard_) {
    if (heard.at + kLease <= now) continue;
    MemberWork work{.member = member, .batches = 0, .trouble = heard.trouble};
    for (const auto& [batch, lease] : leases_) {
      if (lease.member == member && lease.until > now) ++work.batches;
    }
    members.push_back(std::move(work));
  }
  return members;
}

std::optional<BatchLeases::Lease> BatchLeases::Oldest(Instant now) const {
  const Lease* oldest = nullptr;
  for (const auto& [batch, lease] : leases_) {
    if (lease.until > now && (oldest == nullptr || lease.since < oldest->since)) oldest = &lease;
  }
  return oldest == nullptr ? std::nullopt : std::optional(*oldest);
}

}  // namespace carillon
