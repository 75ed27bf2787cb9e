#include "storage/retention.h"

#include <algorithm>
#include <map>

#include "storage/merge_plan.h"

namespace carillon {
namespace {

bool IsPastGrace(const SegmentSummary& summary, std::uint64_t now_seconds,
                 const RetentionRules& rules) {
  return summary.records == 0 ||
         (rules.knows_time &&
          HasExpired(summary, now_seconds - std::min(now_seconds, rules.expiry_grace_seconds)));
}

}  // namespace

bool HasExpired(const SegmentSummary& summary, std::uint64_t now_seconds) {
  return summary.records == 0 || (!summary.forever && summary.max_expire_at < now_seconds);
}

std::vector<SegmentDrop> PlanRetention(const std::vector<SegmentEntry>& segments,
                                       std::uint64_t now_seconds, const DiskSpace& space,
                                       const RetentionRules& rules) {
  std::vector<SegmentDrop> drops;
  std::vector<const SegmentEntry*> kept;
  std::set<SegmentId> retried;
  std::uint64_t freed = 0;
  std::map<std::uint32_t, SegmentId> oldest;  // of each class
  for (const SegmentEntry& segment : segments) {
    const auto [of_class, first] = oldest.emplace(segment.ttl_class, segment.id);
    if (!first) of_class->second = std::min(of_class->second, segment.id);
  }
  // Without its drops an index made anew would bring back what they killed in older segments.
  const auto waits = [&](const SegmentEntry& segment) {
    return segment.has_drops && segment.id != oldest.at(segment.ttl_class);
  };
  for (const SegmentEntry& segment : segments) {
    if (!segment.sealed) continue;
    const bool expired = !waits(segment) && IsPastGrace(segment.summary, now_seconds, rules);
    if (expired && !rules.unsaved.contains(segment.id)) {
      drops.push_back({segment.id, DropReason::kExpired});
      freed += segment.bytes;
    } else if (segment.ttl_class != kProgressClass || expired) {
      kept.push_back(&segment);
      if (expired) retried.insert(segment.id);
    }
  }
  const std::uint64_t wanted = ShareOf(space, rules.watermark_free);
  if (space.free_bytes + freed >= wanted) kept.clear();
  std::sort(kept.begin(), kept.end(), [](const SegmentEntry* a, const SegmentEntry* b) {
    return std::pair(a->summary.last_epoch, a->id) < std::pair(b->summary.last_epoch, b->id);
  });
  for (const SegmentEntry* segment : kept) {
    if (space.free_bytes + freed >= wanted) break;
    if (rules.eventless.contains(segment->id)) continue;
    if (rules.unsaved.contains(segment->id) && !retried.contains(segment->id)) continue;
    if (waits(*segment)) {
      // If its turn is near, newer events must not go in its place.
      const SegmentId first = oldest.at(segment->ttl_class);
      if (std::ranges::count(drops, first, &SegmentDrop::id) > 0) break;
      if (!rules.eventless.contains(first) || rules.unsaved.contains(first) ||
          segment->summary.value_bytes == 0)
        continue;
      drops.push_back({first, DropReason::kSpace});
      break;
    }
    drops.push_back({segment->id, DropReason::kSpace});
    freed += segment->bytes;
    retried.erase(segment->id);
  }
  for (const SegmentId id : retried) drops.push_back({id, DropReason::kExpired});
  return drops;
}

bool IsRetentionDue(const std::optional<SegmentSummary>& first, std::uint64_t now_seconds,
                    const DiskSpace& space, const RetentionRules& rules) {
  return (first && IsPastGrace(*first, now_seconds, rules)) ||
         space.free_bytes < ShareOf(space, rules.watermark_free);
}

std::uint64_t ShareOf(const DiskSpace& space, double share) {
  return static_cast<std::uint64_t>(static_cast<double>(space.total_bytes) * share);
}

std::uint64_t RoomPercent(const DiskSpace& space, std::uint64_t limit_bytes) {
  const std::uint64_t margin = std::min(limit_bytes, space.total_bytes / 20);
  const std::uint64_t room = space.free_bytes - std::min(space.free_bytes, limit_bytes);
  return room >= margin ? 100 : room * 100 / margin;
}

bool IsNearlyFull(const DiskSpace& space, double min_free) {
  constexpr double kMargin = 0.02;
  return static_cast<double>(space.free_bytes) <
         static_cast<double>(space.total_bytes) * (min_free + kMargin);
}

}  // namespace carillon
