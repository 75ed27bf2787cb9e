#include "query/values/key_table.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>
#include <utility>

#include <absl/hash/hash.h>

#include "base/hash.h"

namespace carillon::sql {
namespace {

// Abseil mixes in a seed of the process, so that keys cannot be chosen to share their high bits.
std::uint32_t HashOfGroupKey(std::string_view key) {
  return static_cast<std::uint32_t>(absl::HashOf(Hash64(key)) >> 32);
}

}  // namespace

std::uint32_t KeyTable::Add(std::string_view key) {
  MakeRoom(1);
  return Insert(key, HashOfGroupKey(key));
}

void KeyTable::AddAll(std::span<const std::string_view> keys, std::uint32_t* numbers) {
  std::array<std::uint32_t, 32> hashes;
  while (!keys.empty()) {
    const std::size_t count = std::min(keys.size(), hashes.size());
    MakeRoom(count);
    // A lookup reads a slot, a pointer, and a key. Each step is requested for all keys at once.
    for (std::size_t i = 0; i < count; ++i) {
      hashes[i] = HashOfGroupKey(keys[i]);
      __builtin_prefetch(&slots_[hashes[i] >> shift_]);
    }
    for (std::size_t i = 0; i < count; ++i) {
      const Slot slot = slots_[hashes[i] >> shift_];
      if (slot.entry != 0) __builtin_prefetch(keys_[slot.entry - 1]);
    }
    for (std::size_t i = 0; i < count; ++i) *numbers++ = Insert(keys[i], hashes[i]);
    keys = keys.subspan(count);
  }
}

void KeyTable::MakeRoom(std::size_t more_keys) {
  const std::size_t needed = (keys_.size() + more_keys) * 3 / 2 + 1;
  if (needed <= slots_.size()) return;
  const std::vector<Slot> old = std::exchange(slots_, std::vector<Slot>(std::bit_ceil(needed)));
  shift_ = 32 - std::countr_zero(slots_.size());
  const std::size_t mask = slots_.size() - 1;
  for (const Slot& slot : old) {
    if (slot.entry == 0) continue;
    std::size_t at = slot.hash >> shift_;
    while (slots_[at].entry != 0) at = (at + 1) & mask;
    slots_[at] = slot;
  }
}

std::uint32_t KeyTable::Insert(std::string_view key, std::uint32_t hash) {
  const std::size_t mask = slots_.size() - 1;
  std::size_t at = hash >> shift_;
  for (; slots_[at].entry != 0; at = (at + 1) & mask) {
    const std::uint32_t number = slots_[at].entry - 1;
    if (slots_[at].hash == hash && this->key(number) == key) return number;
  }
  keys_.push_back(Copy(key));
  slots_[at] = {.hash = hash, .entry = static_cast<std::uint32_t>(keys_.size())};
  return slots_[at].entry - 1;
}

const char* KeyTable::Copy(std::string_view key) {
  constexpr std::size_t kMinPageBytes = 256;
  constexpr std::size_t kMaxPageBytes = 256 << 10;
  const auto size = static_cast<std::uint32_t>(key.size());
  const std::size_t needed = sizeof size + size;
  if (needed > unused_.size()) {
    const std::size_t bytes =
        std::max(needed, std::clamp(arena_bytes_, kMinPageBytes, kMaxPageBytes));
    unused_ = {arena_.emplace_back(std::make_unique_for_overwrite<char[]>(bytes)).get(), bytes};
    arena_bytes_ += bytes;
  }
  char* const copy = unused_.data();
  std::memcpy(copy, &size, sizeof size);
  std::copy(key.begin(), key.end(), copy + sizeof size);
  unused_ = unused_.subspan(needed);
  return copy;
}

}  // namespace carillon::sql
