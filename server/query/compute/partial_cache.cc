#include "server/query/compute/partial_cache.h"

namespace carillon {
namespace {

constexpr std::size_t kEntryBytes = 256;  // beside the part

}  // namespace

std::shared_ptr<const PartialCache::Part> PartialCache::Find(const Key& key) {
  const std::lock_guard lock(mutex_);
  const auto found = places_.find(key);
  if (found == places_.end()) return nullptr;
  entries_.splice(entries_.begin(), entries_, found->second);
  return found->second->part;
}

void PartialCache::Keep(const Key& key, Part part) {
  const std::size_t size = part.partial.size() + kEntryBytes;
  if (size > max_bytes_ / 8) return;
  auto shared = std::make_shared<const Part>(std::move(part));
  const std::lock_guard lock(mutex_);
  if (places_.contains(key)) return;
  entries_.push_front({key, std::move(shared)});
  places_.emplace(key, entries_.begin());
  bytes_ += size;
  while (bytes_ > max_bytes_) {
    bytes_ -= entries_.back().part->partial.size() + kEntryBytes;
    places_.erase(entries_.back().key);
    entries_.pop_back();
  }
}

}  // namespace carillon
