#include "storage/merge_plan.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

namespace carillon {
namespace {

// With the deaths that cause no survey yet, a disk holds at most 1.5 times its live bytes.
constexpr std::uint64_t kMaxDeadPercent = 30;
// On a full disk. A merge then copies at most 49 bytes to free one.
constexpr std::uint64_t kMinDeadPercent = 2;
// Beyond the copies that kCopyPeriod allows. A merge then copies at most 11.5 bytes to free one.
constexpr std::uint64_t kThriftyDeadPercent = 8;
constexpr std::uint64_t kDaySeconds = 86'400;
constexpr std::uint64_t kMinRemainingSeconds = 300;

// `at_limit` on a full disk, and `with_room` on one that has room.
std::uint64_t ByRoom(std::uint64_t at_limit, std::uint64_t with_room, const MergeRules& rules) {
  return at_limit + ((with_room - at_limit) * rules.room_percent / 100);
}

struct SpaceUse {
  std::uint64_t stored = 0;
  std::uint64_t dead = 0;

  bool IsWasteful(std::uint64_t dead_percent) const { return dead * 100 > stored * dead_percent; }
};

SpaceUse UseOf(const SegmentEntry& segment, const MergeRules& rules) {
  const auto found = rules.waste.find(segment.id);
  const SegmentWaste waste = found == rules.waste.end() ? SegmentWaste() : found->second;
  const std::uint64_t stored = StoredBytes(segment, waste);
  return {.stored = stored, .dead = std::min(stored, waste.dead_bytes)};
}

bool WantsMerge(const SegmentEntry& segment, const MergeRules& rules, std::uint64_t dead_percent) {
  if (segment.ttl_class == kProgressClass || !UseOf(segment, rules).IsWasteful(dead_percent))
    return false;
  const SegmentSummary& summary =
      segment.sealed ? segment.summary : rules.waste.at(segment.id).summary;
  return summary.records == 0 || summary.forever ||
         summary.max_expire_at >
             rules.now_seconds + ByRoom(kMinRemainingSeconds, kDaySeconds, rules);
}

// The copy of a segment of events must not take the last free bytes.
bool CanMerge(const SegmentEntry& segment, const MergeRules& rules) {
  const SpaceUse use = UseOf(segment, rules);
  const std::uint64_t live = use.stored - use.dead;
  return segment.sealed && !rules.postponed.contains(segment.id) &&
         !rules.with_losses.contains(segment.id) &&
         (segment.ttl_class == kProgressClass || live + (live / 4) <= rules.free_bytes);
}

// A segment from the future was begun while the clock was ahead. It must not block its stream.
bool IsDueForMerge(const SegmentEntry& segment, const MergeRules& rules) {
  if (!rules.knows_time) return false;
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
  if (!has_dead || !CanMerge(*oldest, rules) || !IsDueForMerge(*oldest, rules)) return std::nullopt;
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
    if (!segment.sealed) return {.seal = segment.id};
    if (CanMerge(*oldest, rules)) plan = {.merge = *oldest, .forgets_progress = true};
  }
  return plan;
}

// Drops and removals must outlive the older records that they cancel, so their segment goes only as
// the oldest of its class. The segments up to it are merged in order if they are wasteful together.
MergePlan PlanMergeAbove(std::uint64_t dead_percent, const std::vector<SegmentEntry>& segments,
                         const MergeRules& rules) {
  struct Stream {
    const SegmentEntry* oldest = nullptr;
    SpaceUse so_far;
  };
  std::map<std::uint32_t, Stream> streams;
  MergePlan plan;
  std::uint64_t dead = 0;
  for (const SegmentEntry& segment : segments) {
    const SpaceUse use = UseOf(segment, rules);
    Stream& stream = streams[segment.ttl_class];
    if (stream.oldest == nullptr) stream.oldest = &segment;
    stream.so_far.stored += use.stored;
    stream.so_far.dead += use.dead;
    if (!WantsMerge(segment, rules, dead_percent)) continue;
    if (!segment.sealed) {
      if (use.dead >= rules.min_dead_bytes) return {.seal = segment.id};
      continue;
    }
    dead += use.dead;
    if (segment.has_drops && !stream.so_far.IsWasteful(dead_percent)) continue;
    const SegmentEntry& next = segment.has_drops ? *stream.oldest : segment;
    if (plan.merge || !CanMerge(next, rules)) continue;
    plan.merge = next;
    plan.forgets_progress =
        next.ttl_class == 0 && &next == stream.oldest && IsDueForMerge(next, rules);
  }
  return dead >= rules.min_dead_bytes ? plan : MergePlan();
}

// The most wasteful segments go first: their space may make the costly merges needless.
MergePlan PlanMergeOfDeadBytes(const std::vector<SegmentEntry>& segments, const MergeRules& rules) {
  std::uint64_t least = ByRoom(kMinDeadPercent, kMaxDeadPercent, rules);
  std::uint64_t stored = 0;
  for (const SegmentEntry& segment : segments) stored += UseOf(segment, rules).stored;
  if (rules.recent_copies > 2 * stored) least = std::max(least, kThriftyDeadPercent);
  for (std::uint64_t percent = kMaxDeadPercent;; percent = std::max(least, percent * 2 / 3)) {
    const MergePlan plan = PlanMergeAbove(percent, segments, rules);
    if (plan.merge || plan.seal || percent == least) return plan;
  }
}

// Damaged bytes would look like a loss to an index that is rebuilt. They are not worth a copy of
// all older segments, though, and progress is merged by its age.
MergePlan PlanMergeOfRepaired(const std::vector<SegmentEntry>& segments, const MergeRules& rules) {
  std::set<std::uint32_t> classes;
  for (const SegmentEntry& segment : segments) {
    const bool is_oldest = classes.insert(segment.ttl_class).second;
    if (!rules.repaired.contains(segment.id) || segment.ttl_class == kProgressClass) continue;
    if (segment.has_drops && !is_oldest) continue;
    if (!segment.sealed) return {.seal = segment.id};
    if (CanMerge(segment, rules)) return {.merge = segment};
  }
  return {};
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

std::uint64_t StoredBytes(const SegmentEntry& segment, const SegmentWaste& waste) {
  return segment.bytes - std::min(segment.bytes, kSegmentHeaderBytes + waste.hole_bytes);
}

bool SurveySchedule::IsDue(Instant now, std::uint64_t now_seconds, std::uint64_t died_bytes,
                           bool is_urgent) {
  constexpr auto kQuiet = std::chrono::seconds(5);
  const auto max_wait = std::chrono::seconds(is_urgent ? 15 : 60);
  const bool is_recent = began_seconds_ != 0 && now_seconds < began_seconds_ + kDaySeconds &&
                         began_seconds_ < now_seconds + kDaySeconds;
  if (!wanted_since_) {
    if (is_recent && died_bytes == 0) return false;
    wanted_since_ = changed_at_ = now;
  }
  if (std::exchange(died_bytes_, died_bytes) != died_bytes) changed_at_ = now;
  return now >= rests_until_ && (now >= changed_at_ + kQuiet || now >= *wanted_since_ + max_wait);
}

void SurveySchedule::Begin(Instant now, std::uint64_t now_seconds) {
  wanted_since_.reset();
  began_at_ = now;
  began_seconds_ = now_seconds;
}

bool SurveySchedule::MustPause(Instant now, std::uint64_t entries, std::uint64_t died_bytes) const {
  const auto seconds = static_cast<std::uint64_t>((now - began_at_) / std::chrono::seconds(1));
  return died_bytes_ == 0 && died_bytes == 0 &&
         entries > kUnpacedEntries + (seconds * kRoutineEntriesPerSecond);
}

void SurveySchedule::End(Instant now) {
  constexpr int kRestPerSurvey = 10;
  constexpr Duration kMaxRest = std::chrono::hours(1);
  // A routine survey has rested between its steps.
  const Duration took = died_bytes_ == 0 ? Duration::zero() : now - began_at_;
  rests_until_ = now + std::min<Duration>(kRestPerSurvey * took, kMaxRest);
}

MergePlan PlanMerge(const std::vector<SegmentEntry>& segments, const MergeRules& rules) {
  if (const std::optional<SegmentEntry> due = DueProgressSegment(segments, rules)) {
    return {.merge = due, .forgets_progress = true};
  }
  MergePlan plan = rules.old_progress.empty() ? MergePlan() : PlanMergeOfClass0(segments, rules);
  if (!plan.merge && !plan.seal) plan = PlanMergeOfDeadBytes(segments, rules);
  return plan.merge || plan.seal ? plan : PlanMergeOfRepaired(segments, rules);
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
  std::map<std::pair<std::string, std::string>, std::tuple<StateVersion, Epoch, Writer>> greatest;
  for (const WriterSeal& seal : seals) {
    if (mark_of(seal).of_all_buckets()) continue;
    auto& of_bucket = greatest[{seal.bucket, seal.dc}];
    const Epoch sealed = std::max(seal.sealed, of_all_buckets[writer_of(seal)]);
    of_bucket = std::max(of_bucket, std::tuple(seal.generation, sealed, writer_of(seal)));
  }
  for (const auto& [bucket, one] : greatest) needed.insert(std::get<Writer>(one));
  std::vector<WriterSeal> obsolete = seals;
  std::erase_if(obsolete, [&](const WriterSeal& seal) { return needed.contains(writer_of(seal)); });
  return obsolete;
}

}  // namespace carillon
