#include "storage/damage_ledger.h"

#include <algorithm>
#include <atomic>
#include <set>

#include "base/process/log.h"

namespace carillon {
namespace {

// How far ahead of the clock seconds may have been when they were written.
constexpr std::uint64_t kMaxAheadSeconds = 300;

// Numbers of losses, in the order in which they are found, whatever the disk.
std::uint64_t NextLossNumber() {
  static std::atomic<std::uint64_t> last{0};
  return ++last;
}

// nullopt: the key is not that of a manifest's record.
std::optional<Epoch> SecondOfManifest(std::string_view record_key) {
  const auto parts = SplitRecordKey(record_key);
  if (!parts.ok()) return std::nullopt;
  const std::size_t digits = parts->key.find_first_not_of("0123456789");
  if (digits == 0 || digits == std::string_view::npos || parts->key[digits] != '-') {
    return std::nullopt;
  }
  return Epoch(std::stoull(std::string(parts->key.substr(0, digits))));
}

EpochRange OnlySecond(Epoch second) {
  return {.first = second, .limit = Epoch(second.value() + 1)};
}

// Erases the ranges of a segment from a map by place, and from the index.
template <typename Ranges>
void EraseRangesOf(SegmentId segment, Ranges* ranges, IndexUpdate* update) {
  auto range = ranges->lower_bound({segment, 0});
  for (; range != ranges->end() && range->first.first == segment; range = ranges->erase(range)) {
    update->DeleteQuarantine(segment, range->first.second);
  }
}

}  // namespace

std::optional<Epoch> SecondOfChunk(const QuarantineEntry& range) {
  const auto parts = SplitRecordKey(range.record_key);
  if (!parts.ok()) return std::nullopt;
  const auto key = ParseChunkKey(parts->key);
  return key.ok() ? std::optional(key->epoch) : std::nullopt;
}

EpochRange SecondsOfSegment(const SegmentEntry& segment) {
  if (!segment.sealed || segment.summary.records == 0) {
    return {.first = Epoch(0), .limit = Epoch(kMaxEpoch)};
  }
  return {.first = Epoch(segment.summary.first_epoch),
          .limit = Epoch(segment.summary.last_epoch + 1)};
}

Loss LossOfAll(std::uint64_t now_seconds, std::string what) {
  return {.number = NextLossNumber(),
          .seconds = {.first = Epoch(0), .limit = Epoch(now_seconds + kMaxAheadSeconds)},
          .what = std::move(what)};
}

void DamageLedger::Load(std::span<const QuarantineEntry> stored) {
  const CheckedLock lock(&mutex_);
  quarantine_.clear();
  ended_.clear();
  for (const QuarantineEntry& range : stored) {
    if (range.reason.starts_with(kEnded)) {
      ended_[{range.segment, range.offset}] = range.limit;
    } else {
      quarantine_[{range.segment, range.offset}] = range;
    }
  }
  for (const QuarantineEntry& range : unsaved_) {
    quarantine_.try_emplace({range.segment, range.offset}, range);
  }
}

void DamageLedger::AddStored(const QuarantineEntry& range) {
  const CheckedLock lock(&mutex_);
  quarantine_[{range.segment, range.offset}] = range;
}

void DamageLedger::Note(QuarantineEntry range) {
  LogWarning("segment {} at {}: damaged: {}", range.segment, range.offset, range.reason);
  const CheckedLock lock(&mutex_);
  if (quarantine_.try_emplace({range.segment, range.offset}, range).second) {
    unsaved_.push_back(std::move(range));
  }
}

void DamageLedger::NoteWhole(const RecordLocation& location) {
  {
    const CheckedLock lock(&mutex_);
    if (quarantine_.erase({location.segment, location.offset}) == 0) return;
    unsaved_whole_.emplace_back(location.segment, location.offset);
  }
  LogInfo("segment {} at {}: the record that was unreadable can be read again", location.segment,
          location.offset);
}

void DamageLedger::Save(IndexUpdate* update) {
  const CheckedLock lock(&mutex_);
  for (const QuarantineEntry& range : std::exchange(unsaved_, {})) {
    if (quarantine_.contains({range.segment, range.offset})) update->PutQuarantine(range);
  }
  for (const auto& [segment, offset] : std::exchange(unsaved_whole_, {})) {
    update->DeleteQuarantine(segment, offset);
  }
}

void DamageLedger::End(QuarantineEntry range, IndexUpdate* update) {
  const bool has_file = segments_->IsHere(range.segment);
  const CheckedLock lock(&mutex_);
  quarantine_.erase({range.segment, range.offset});
  if (!has_file) {
    update->DeleteQuarantine(range.segment, range.offset);
    return;
  }
  ended_[{range.segment, range.offset}] = range.limit;
  range.reason.insert(0, kEnded);
  update->PutQuarantine(range);
}

void DamageLedger::EndOfRecord(const RecordLocation& replaced, IndexUpdate* update) {
  QuarantineEntry range;
  {
    const CheckedLock lock(&mutex_);
    const auto found = quarantine_.find({replaced.segment, replaced.offset});
    if (found == quarantine_.end()) return;
    range = found->second;
  }
  if (range.limit <= replaced.offset + replaced.record_bytes) End(std::move(range), update);
}

void DamageLedger::ForgetSegment(SegmentId segment, IndexUpdate* update) {
  const CheckedLock lock(&mutex_);
  EraseRangesOf(segment, &quarantine_, update);
  EraseRangesOf(segment, &ended_, update);
}

void DamageLedger::ForgetDropped(const PartitionDrop& drop) {
  const CheckedLock lock(&mutex_);
  std::erase_if(quarantine_, [&](const auto& place) { return place.second.IsDroppedBy(drop); });
}

// What was written last to an unsealed segment may not be known.
EpochRange DamageLedger::SecondsOfCommits(const SegmentEntry& segment) const {
  const Epoch ahead(WallSeconds(clock_->WallNow()) + kMaxAheadSeconds);
  if (segment.summary.records == 0) return {.first = Epoch(0), .limit = ahead};
  return {.first = Epoch(segment.summary.first_epoch),
          .limit = segment.sealed ? Epoch(segment.summary.last_epoch + 1) : ahead};
}

// Of a range that the index does not know. nullopt: it held no commit.
std::optional<Loss> DamageLedger::LossIn(const QuarantineEntry& range) const {
  Loss loss{.what = fmt::format("segment {} at {}: damaged", range.segment, range.offset)};
  if (range.record_key.empty()) {
    // Records of one time lie together, but those that were cut off may be of any later time.
    const auto known =
        range.reason.ends_with(kCutOff) ? std::nullopt : segments_->Find(range.segment);
    loss.seconds = SecondsOfCommits(known.value_or(SegmentEntry()));
    return loss;
  }
  const std::optional<Epoch> second = SecondOfManifest(range.record_key);
  if (!second) return std::nullopt;
  loss.first_position = loss.last_position = range.ring_position;
  loss.seconds = OnlySecond(*second);
  return loss;
}

std::vector<Loss> DamageLedger::Losses() {
  std::vector<QuarantineEntry> unindexed;
  {
    const CheckedLock lock(&mutex_);
    for (const auto& [place, range] : quarantine_) {
      // A range at 0 only marks a missing segment (Disk::KeepLossesOf).
      if (IsUnindexed(range) && range.offset != 0) unindexed.push_back(range);
    }
  }
  if (unindexed.empty() && segments_->missing() == 0) return {};
  std::vector<Loss> losses;
  const auto add = [&](const Place& place, Loss loss) {
    const CheckedLock lock(&mutex_);
    const auto [known, is_new] = losses_.try_emplace(place, std::move(loss));
    if (is_new) known->second.number = NextLossNumber();
    losses.push_back(known->second);
  };
  for (const SegmentEntry& segment : segments_->Missing()) {
    add({segment.id, 0}, {.seconds = SecondsOfCommits(segment),
                          .what = fmt::format("segment {} is missing", segment.id)});
  }
  for (const QuarantineEntry& range : unindexed) {
    if (auto loss = LossIn(range)) add({range.segment, range.offset}, *std::move(loss));
  }
  return losses;
}

std::vector<SegmentId> DamageLedger::AcceptLosses(IndexUpdate* update) {
  std::vector<SegmentId> cut_off;
  const CheckedLock lock(&mutex_);
  for (auto& [place, range] : quarantine_) {
    if (!IsUnindexed(range)) continue;
    if (range.reason.ends_with(kCutOff)) cut_off.push_back(range.segment);
    range.reason = "accepted: " + range.reason.substr(kNotIndexed.size());
    update->PutQuarantine(range);
  }
  return cut_off;
}

std::size_t DamageLedger::quarantined() const {
  const CheckedLock lock(&mutex_);
  return quarantine_.size();
}

bool DamageLedger::IsQuarantined(const RecordLocation& location) const {
  const CheckedLock lock(&mutex_);
  // The last range that begins before the location ends may overlap it.
  const std::uint64_t last =
      location.offset + std::max<std::uint64_t>(location.record_bytes, 1) - 1;
  const auto after = quarantine_.upper_bound({location.segment, last});
  if (after == quarantine_.begin()) return false;
  const QuarantineEntry& range = std::prev(after)->second;
  return range.segment == location.segment && location.offset < range.limit;
}

bool DamageLedger::HasEnded(SegmentId segment, std::uint64_t offset, std::uint64_t limit) const {
  const CheckedLock lock(&mutex_);
  return carillon::HasEnded(ended_, segment, offset, limit);
}

std::optional<std::string> DamageLedger::DamageOf(std::string_view record_key) const {
  const CheckedLock lock(&mutex_);
  for (const auto& [place, range] : quarantine_) {
    if (IsUnindexed(range) && range.record_key == record_key) return range.reason;
  }
  return std::nullopt;
}

std::vector<QuarantineEntry> DamageLedger::RangesOf(SegmentId segment) const {
  std::vector<QuarantineEntry> ranges;
  const CheckedLock lock(&mutex_);
  for (auto range = quarantine_.lower_bound({segment, 0});
       range != quarantine_.end() && range->first.first == segment; ++range) {
    ranges.push_back(range->second);
  }
  return ranges;
}

std::optional<SegmentId> DamageLedger::NextDamaged(SegmentId from) const {
  std::optional<SegmentId> next;
  if (segments_->missing() > 0) {
    for (const SegmentEntry& segment : segments_->Missing()) {
      if (segment.id >= from) next = std::min(segment.id, next.value_or(segment.id));
    }
  }
  const CheckedLock lock(&mutex_);
  const auto found = quarantine_.lower_bound({from, 0});
  if (found == quarantine_.end()) return next;
  return std::min(found->first.first, next.value_or(found->first.first));
}

std::vector<EpochRange> DamageLedger::DamagedSeconds(PartitionId partition,
                                                     std::uint32_t partition_bits) const {
  std::vector<EpochRange> seconds;
  std::set<SegmentId> segments;  // of which any record may be damaged
  {
    const CheckedLock lock(&mutex_);
    for (const auto& [place, range] : quarantine_) {
      if (range.record_key.empty()) segments.insert(range.segment);
      if (PartitionAt(range.ring_position, partition_bits) != partition) continue;
      if (const auto second = SecondOfChunk(range)) seconds.push_back(OnlySecond(*second));
    }
  }
  if (segments_->missing() > 0) {
    for (const SegmentEntry& segment : segments_->Missing()) segments.insert(segment.id);
  }
  for (const SegmentId id : segments) {
    if (const auto segment = segments_->Find(id)) seconds.push_back(SecondsOfSegment(*segment));
  }
  return seconds;
}

void DamageLedger::FillIn(MergeRules* rules) const {
  rules->with_losses.clear();
  rules->repaired.clear();
  const CheckedLock lock(&mutex_);
  for (const auto& [place, limit] : ended_) rules->repaired.insert(place.first);
  for (const auto& [place, range] : quarantine_) {
    rules->repaired.erase(place.first);
    if (IsUnindexed(range)) rules->with_losses.insert(place.first);
  }
}

}  // namespace carillon
