#include "storage/segment_table.h"

#include <algorithm>
#include <mutex>

#include "base/check.h"
#include "base/invariant.h"
#include "base/process/log.h"

namespace carillon {
namespace {

// As HasExpired: an emptied segment comes first.
std::optional<std::uint64_t> ExpiryOfSealed(const SegmentEntry& entry) {
  if (!entry.sealed) return std::nullopt;
  if (entry.summary.records == 0) return 0;
  if (entry.summary.forever) return std::nullopt;
  return std::max<std::uint64_t>(entry.summary.max_expire_at, 1);
}

}  // namespace

void SegmentTable::Count(const Slot& slot) {
  INVARIANT(totals_.segments + missing_ + 1 == slots_.size());  // all others are counted
  const SegmentEntry& entry = slot.entry;
  if (slot.reader != nullptr) open_.insert(entry.id);
  if (!slot.failure.empty()) unopened_.insert(entry.id);
  if (slot.missing) {
    ++missing_;
    return;
  }
  by_class_.emplace(entry.ttl_class, entry.id);
  if (const auto expiry = ExpiryOfSealed(entry)) by_expiry_.emplace(*expiry, entry.id);
  ++totals_.segments;
  if (entry.sealed) {
    totals_.sealed_bytes += entry.bytes;
  } else {
    totals_.unsealed[entry.id] = entry.bytes;
  }
}

void SegmentTable::Uncount(const Slot& slot) {
  const SegmentEntry& entry = slot.entry;
  open_.erase(entry.id);
  unopened_.erase(entry.id);
  if (slot.missing) {
    --missing_;
    return;
  }
  by_class_.erase({entry.ttl_class, entry.id});
  if (const auto expiry = ExpiryOfSealed(entry)) by_expiry_.erase({*expiry, entry.id});
  --totals_.segments;
  if (entry.sealed) totals_.sealed_bytes -= entry.bytes;
  totals_.unsealed.erase(entry.id);
}

SegmentTable::Slot& SegmentTable::Put(const SegmentEntry& entry) {
  const auto [place, fresh] = slots_.try_emplace(entry.id);
  Slot& slot = place->second;
  if (!fresh) Uncount(slot);
  slot.entry = entry;
  slot.reader = nullptr;
  slot.missing = false;
  slot.failure.clear();
  slot.used = ++uses_;
  return slot;
}

void SegmentTable::Add(const SegmentEntry& entry, std::shared_ptr<SegmentReader> reader) {
  const std::unique_lock lock(mutex_);
  Slot& slot = Put(entry);
  slot.reader = std::move(reader);
  Count(slot);
  CloseOldest();
}

void SegmentTable::AddMissing(const SegmentEntry& entry) {
  const std::unique_lock lock(mutex_);
  Slot& slot = Put(entry);
  slot.missing = true;
  Count(slot);
}

void SegmentTable::AddUnopened(const SegmentEntry& entry, std::string reason) {
  const std::unique_lock lock(mutex_);
  Slot& slot = Put(entry);
  slot.failure = std::move(reason);
  Count(slot);
}

void SegmentTable::Update(const SegmentEntry& entry) {
  const std::unique_lock lock(mutex_);
  const auto found = slots_.find(entry.id);
  CHECK(found != slots_.end());
  Uncount(found->second);
  found->second.entry = entry;
  Count(found->second);
}

void SegmentTable::NoteWritten(SegmentId id, std::uint64_t bytes) {
  const std::unique_lock lock(mutex_, std::try_to_lock);
  if (lock.owns_lock() && totals_.unsealed.contains(id)) totals_.unsealed[id] = bytes;
}

void SegmentTable::Remove(SegmentId id) {
  const std::unique_lock lock(mutex_);
  const auto found = slots_.find(id);
  if (found == slots_.end()) return;
  Uncount(found->second);
  slots_.erase(found);
}

void SegmentTable::Clear() {
  const std::unique_lock lock(mutex_);
  slots_.clear();
  open_.clear();
  unopened_.clear();
  by_class_.clear();
  by_expiry_.clear();
  totals_ = {};
  missing_ = 0;
}

// An eighth at a time, so that a table that is always full is not searched for every file.
void SegmentTable::CloseOldest() {
  if (open_.size() <= max_open_) return;
  std::vector<Slot*> open;
  for (const SegmentId id : open_) open.push_back(&slots_.at(id));
  const std::size_t close = open.size() - max_open_ + max_open_ / 8;
  std::nth_element(open.begin(), open.begin() + static_cast<std::ptrdiff_t>(close), open.end(),
                   [](const Slot* a, const Slot* b) { return a->used < b->used; });
  for (std::size_t i = 0; i < close; ++i) {
    open[i]->reader = nullptr;
    open_.erase(open[i]->entry.id);
  }
}

std::shared_ptr<SegmentReader> SegmentTable::Reader(SegmentId id) const {
  const std::shared_lock lock(mutex_);
  const auto found = slots_.find(id);
  if (found == slots_.end()) return nullptr;
  found->second.used.store(++uses_, std::memory_order_relaxed);
  return found->second.reader;
}

StatusOr<std::shared_ptr<SegmentReader>> SegmentTable::Open(SegmentId id) {
  if (auto open = Reader(id)) return open;
  if (IsMissing(id)) return DataLoss("segment {} is missing", id);
  if (!IsHere(id) || !opener_) return NotFound("segment {} was removed", id);
  auto opened = opener_(id);  // without the lock: it waits for the disk
  const std::unique_lock lock(mutex_);
  const auto found = slots_.find(id);
  if (found == slots_.end()) return NotFound("segment {} was removed", id);
  Slot& slot = found->second;
  if (slot.reader != nullptr) return slot.reader;
  if (opened.ok()) {
    Uncount(slot);
    slot.failure.clear();
    slot.reader = *opened;
    Count(slot);
    CloseOldest();
    return *std::move(opened);
  }
  const std::string reason(Message(opened.status()));
  if (IsNoSegment(opened.status())) {
    LogError("segment {} is missing: {}", id, reason);
    Uncount(slot);
    slot.missing = true;
    slot.failure.clear();
    Count(slot);
    return DataLoss("segment {} is missing: {}", id, reason);
  }
  if (slot.failure.empty()) LogError("segment {} cannot be opened now: {}", id, reason);
  slot.failure = reason;
  unopened_.insert(id);
  return Unavailable("segment {} cannot be opened now: {}", id, reason);
}

bool SegmentTable::IsHere(SegmentId id) const {
  const std::shared_lock lock(mutex_);
  const auto found = slots_.find(id);
  return found != slots_.end() && !found->second.missing;
}

bool SegmentTable::IsMissing(SegmentId id) const {
  const std::shared_lock lock(mutex_);
  const auto found = slots_.find(id);
  return found != slots_.end() && found->second.missing;
}

std::optional<SegmentEntry> SegmentTable::Find(SegmentId id) const {
  const std::shared_lock lock(mutex_);
  const auto found = slots_.find(id);
  if (found == slots_.end()) return std::nullopt;
  return found->second.entry;
}

std::optional<std::uint32_t> SegmentTable::TtlClassOf(SegmentId id) const {
  const std::shared_lock lock(mutex_);
  const auto found = slots_.find(id);
  if (found == slots_.end()) return std::nullopt;
  return found->second.entry.ttl_class;
}

std::set<std::uint32_t> SegmentTable::TtlClasses() const {
  const std::shared_lock lock(mutex_);
  std::set<std::uint32_t> classes;
  for (const auto& [id, slot] : slots_) classes.insert(slot.entry.ttl_class);
  return classes;
}

std::vector<SegmentEntry> SegmentTable::Entries() const {
  const std::shared_lock lock(mutex_);
  std::vector<SegmentEntry> entries;
  for (const auto& [id, slot] : slots_) {
    if (!slot.missing) entries.push_back(slot.entry);
  }
  return entries;
}

std::vector<SegmentEntry> SegmentTable::Missing() const {
  const std::shared_lock lock(mutex_);
  std::vector<SegmentEntry> entries;
  for (const auto& [id, slot] : slots_) {
    if (slot.missing) entries.push_back(slot.entry);
  }
  return entries;
}

std::vector<SegmentEntry> SegmentTable::EntriesOf(std::uint32_t ttl_class) const {
  const std::shared_lock lock(mutex_);
  std::vector<SegmentEntry> entries;
  for (auto it = by_class_.lower_bound({ttl_class, SegmentId(0)});
       it != by_class_.end() && it->first == ttl_class; ++it) {
    entries.push_back(slots_.at(it->second).entry);
  }
  return entries;
}

std::optional<SegmentId> SegmentTable::NextSealed(SegmentId from) const {
  const std::shared_lock lock(mutex_);
  for (auto it = slots_.lower_bound(from); it != slots_.end(); ++it) {
    if (it->second.entry.sealed && !it->second.missing) return it->first;
  }
  return std::nullopt;
}

std::uint64_t SegmentTable::SealedBytesFrom(SegmentId from, std::uint64_t enough) const {
  const std::shared_lock lock(mutex_);
  std::uint64_t bytes = 0;
  for (auto it = slots_.lower_bound(from); it != slots_.end() && bytes < enough; ++it) {
    if (it->second.entry.sealed && !it->second.missing) bytes += it->second.entry.bytes;
  }
  return bytes;
}

std::optional<SegmentSummary> SegmentTable::FirstToExpire() const {
  const std::shared_lock lock(mutex_);
  if (by_expiry_.empty()) return std::nullopt;
  return slots_.at(by_expiry_.begin()->second).entry.summary;
}

SegmentTable::Totals SegmentTable::totals() const {
  const std::shared_lock lock(mutex_);
  return totals_;
}

std::string SegmentTable::Unopened() const {
  const std::shared_lock lock(mutex_);
  if (unopened_.empty()) return "";
  const SegmentId id = *unopened_.begin();
  return fmt::format("segment {} cannot be opened now: {}", id, slots_.at(id).failure);
}

void SegmentTable::OpenUnopened() {
  std::set<SegmentId> unopened;
  {
    const std::shared_lock lock(mutex_);
    unopened = unopened_;
  }
  for (const SegmentId id : unopened) {
    if (Open(id).ok()) LogInfo("segment {} can be opened again", id);
  }
}

bool SegmentTable::FindDeleted(std::size_t count, const std::function<bool(SegmentId)>& has_file) {
  std::vector<SegmentId> sealed;
  {
    const std::shared_lock lock(mutex_);
    auto next = slots_.upper_bound(checked_);
    for (std::size_t left = std::min(count, slots_.size()); left > 0; --left, ++next) {
      if (next == slots_.end()) next = slots_.begin();
      checked_ = next->first;
      if (next->second.entry.sealed && !next->second.missing) sealed.push_back(checked_);
    }
  }
  bool found = false;
  for (const SegmentId id : sealed) {
    if (has_file(id)) continue;  // without the lock: it waits for the disk
    {
      const std::unique_lock lock(mutex_);
      const auto slot = slots_.find(id);
      if (slot == slots_.end()) continue;  // it has expired meanwhile
      slot->second.reader = nullptr;
      open_.erase(id);
    }
    if (Open(id).status().code() == StatusCode::kDataLoss) found = true;
  }
  return found;
}

}  // namespace carillon
