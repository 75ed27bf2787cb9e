#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include "base/coding.h"
#include "base/process/large_vector.h"

namespace carillon::sql {

// Assigns numbers from 0 to distinct byte strings, in order of first insertion. It is a hash table
// with open addressing over copies of the keys in an arena. A key takes its length plus 23 to 42
// bytes. Pure; one caller at a time.
//
// Requires: fewer than 2^31 keys, each shorter than 4 GiB.
class KeyTable {
 public:
  // Returns the number assigned to `key`, and inserts the key if it is new. A new key gets the next
  // unused number, which is size() before the call.
  std::uint32_t Add(std::string_view key);
  // Calls Add for each key, and writes the number of keys[i] to numbers[i]. It is faster than
  // single calls in a large table, because the cache misses overlap.
  void AddAll(std::span<const std::string_view> keys, std::uint32_t* numbers);

  // Valid as long as the table, also if it grows or is moved.
  std::string_view key(std::size_t number) const {
    return {keys_[number] + sizeof(std::uint32_t), LoadFixed<std::uint32_t>(keys_[number])};
  }
  std::size_t size() const { return keys_.size(); }
  std::size_t memory() const {
    return arena_bytes_ + keys_.capacity() * sizeof(const char*) + slots_.size() * sizeof(Slot);
  }

 private:
  struct Slot {
    std::uint32_t hash = 0;   // its high bits choose the slot, so growing reads no key
    std::uint32_t entry = 0;  // the key's number plus 1; 0: the slot is free
  };

  struct FreePage {
    std::size_t bytes;
    void operator()(char* page) const { FreeLarge(page, bytes); }
  };

  void AddPage(std::size_t least_bytes);
  void MakeRoom(std::size_t more_keys);
  std::uint32_t Insert(std::string_view key, std::uint32_t hash);
  const char* Copy(std::string_view key);

  LargeVector<Slot> slots_;  // a power of two of them
  int shift_ = 0;            // turns a hash into the index of its first slot
  LargeVector<const char*> keys_;
  // The memory pages with the copies of the keys. Each key is a 32-bit size followed by its bytes.
  std::vector<std::unique_ptr<char, FreePage>> arena_;
  std::span<char> unused_;  // of the arena's last page
  std::size_t arena_bytes_ = 0;
};

}  // namespace carillon::sql
