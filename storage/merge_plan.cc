#include "storage/merge_plan.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

namespace carillon {
namespace {

// A segment from the future was begun while the clock was ahead. It must not block its stream.
bool IsDueForMerge(const SegmentEntry& segment, const MergeRules& rules) {
  return segment.created + kMergeAfterSeconds <= rules.merge_time ||
         segment.created > rules.now_seconds + kMergeAfterSeconds;
}

std::optional<SegmentEntry> DueProgressSegment(const std::vector<SegmentEntry>& segments,
                                               const MergeRules& rules) {
  const auto oldest = std::ranges::find(segments, kProgressClass, &SegmentEntry::ttl_class);
  // Without a removal or a drop in the stream, a merge would free nothing.
  const bool has_dead = std::ranges::any_of(segments, [](const SegmentEntry& one) {
    return one.ttl_class == kProgressClass && one.has_drops;
  });
  if (!has_dead || !oldest->sealed || !IsDueForMerge(*oldest, rules)) return std::nullopt;
  return *oldest;
}

MergePlan PlanMergeOfClass0(const std::vector<SegmentEntry>& segments, const MergeRules& rules) {
  constexpr std::uint64_t kMaxBytesPerFreedByte = 8;
  MergePlan plan;
  const SegmentEntry* oldest = nullptr;
  std::uint64_t bytes = 0;
  std::uint64_t progress = 0;
  for (const SegmentEntry& segment : segments) {
    if (segment.ttl_class != 0) continue;
    if (!IsDueForMerge(segment, rules)) break;
    if (oldest == nullptr) oldest = &segment;
    bytes += segment.bytes;
    const auto found = rules.old_progress.find(segment.id);
    if (found == rules.old_progress.end()) continue;
    progress += found->second;
    if (progress * kMaxBytesPerFreedByte < bytes) continue;
    // The open segment is sealed first, or it would take the saved records and be copied twice.
    if (!segment.sealed) return {.merge = std::nullopt, .seals_class_0 = true};
    plan.merge = *oldest;
  }
  return plan;
}

}  // namespace

void MergeClock::Advance(std::uint64_t now_seconds, bool is_node_down) {
  time_ = TimeAt(now_seconds);
  read_at_ = now_seconds;
  stands_still_ = is_node_down;
}

std::uint64_t MergeClock::TimeAt(std::uint64_t now_seconds) const {
  const bool has_run = !stands_still_ && now_seconds > read_at_;
  return std::min(time_ + (has_run ? 2 * (now_seconds - read_at_) : 0), now_seconds);
}

MergePlan PlanMerge(const std::vector<SegmentEntry>& segments, const MergeRules& rules) {
  if (std::optional<SegmentEntry> due = DueProgressSegment(segments, rules)) return {.merge = due};
  return rules.old_progress.empty() ? MergePlan() : PlanMergeOfClass0(segments, rules);
}

std::vector<WriterSeal> ObsoleteSeals(const std::vector<WriterSeal>& seals,
                                      std::uint64_t now_seconds) {
  constexpr std::uint64_t kSilentSeconds = std::uint64_t{7} * 86'400;
  using Writer = std::pair<std::string, std::uint64_t>;  // dc and number
  const auto mark_of = [](const WriterSeal& seal) {
    return Seal{.writer = seal.writer, .epoch = seal.sealed};
  };
  const auto writer_of = [&](const WriterSeal& seal) {
    return Writer(seal.dc, mark_of(seal).number());
  };
  std::set<Writer> needed;
  std::map<Writer, Epoch> of_all_buckets;
  for (const WriterSeal& seal : seals) {
    if (seal.heard_at + kSilentSeconds > now_seconds) needed.insert(writer_of(seal));
    if (!mark_of(seal).of_all_buckets()) continue;
    Epoch& sealed = of_all_buckets[writer_of(seal)];
    sealed = std::max(sealed, seal.sealed);
  }
  std::map<std::pair<std::string, std::string>, std::pair<Epoch, Writer>> greatest;
  for (const WriterSeal& seal : seals) {
    if (mark_of(seal).of_all_buckets()) continue;
    auto& of_bucket = greatest[{seal.bucket, seal.dc}];
    const Epoch sealed = std::max(seal.sealed, of_all_buckets[writer_of(seal)]);
    of_bucket = std::max(of_bucket, std::pair(sealed, writer_of(seal)));
  }
  for (const auto& [bucket, one] : greatest) needed.insert(one.second);
  std::vector<WriterSeal> obsolete = seals;
  std::erase_if(obsolete, [&](const WriterSeal& seal) { return needed.contains(writer_of(seal)); });
  return obsolete;
}

}  // namespace carillon
