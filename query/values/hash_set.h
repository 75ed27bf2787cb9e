#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace carillon::sql {

// A set of 64-bit hashes in one array, with linear probing. It takes 11 to 22 bytes for a hash. A
// caller with many hashes can prefetch their slots. Pure; one caller at a time.
class HashSet {
 public:
  void Insert(std::uint64_t hash) {
    if (hash == 0) {
      has_zero_ = true;
      return;
    }
    if (filled_ >= slots_.size() / 4 * 3) Reserve(filled_ + 1);
    std::uint64_t* const slot = SlotOf(hash);
    filled_ += *slot == 0 ? 1 : 0;
    *slot = hash;
  }
  // Announces an Insert.
  void Prefetch(std::uint64_t hash) const {
    if (!slots_.empty()) __builtin_prefetch(&slots_[FirstIndexOf(hash)]);
  }
  void Reserve(std::size_t size);

  // Calls `visit` with each hash, in no order.
  template <typename Visit>
  void ForEach(const Visit& visit) const {
    if (has_zero_) visit(std::uint64_t{0});
    for (const std::uint64_t hash : slots_) {
      if (hash != 0) visit(hash);
    }
  }
  std::size_t size() const { return std::size_t{filled_} + (has_zero_ ? 1 : 0); }
  std::size_t memory() const { return slots_.size() * sizeof(std::uint64_t); }

 private:
  std::size_t FirstIndexOf(std::uint64_t hash) const { return hash * factor_ >> shift_; }
  // The slot that has `hash`, or else the free one where it belongs.
  std::uint64_t* SlotOf(std::uint64_t hash) {
    std::size_t at = FirstIndexOf(hash);
    while (slots_[at] != 0 && slots_[at] != hash) at = (at + 1) & (slots_.size() - 1);
    return &slots_[at];
  }

  std::vector<std::uint64_t> slots_;  // a power of two of them; 0: free
  // Differs between sets. Hashes that arrive in the order of the slots would form long runs.
  std::uint64_t factor_ = 0;
  std::uint32_t filled_ = 0;
  std::uint8_t shift_ = 0;
  bool has_zero_ = false;
};

}  // namespace carillon::sql
