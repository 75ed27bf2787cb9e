#pragma once

#include <cstddef>
#include <vector>

// Memory for large arrays that live for a short time, such as the hash tables of a query. From
// kHugePageBytes on, an array has a mapping of its own, which asks for huge pages and returns to
// the system when it is freed. The first touch of a huge page costs about a seventh of that of its
// 512 small pages. Threads: any, at once.
namespace carillon {

inline constexpr std::size_t kHugePageBytes = std::size_t{2} << 20;

// Like operator new, it ends the program if there is no memory.
void* AllocateLarge(std::size_t bytes);
// Frees memory from AllocateLarge. Requires: `bytes` is the size that was passed to AllocateLarge.
void FreeLarge(void* memory, std::size_t bytes);

template <typename T>
struct LargeAllocator {
  using value_type = T;

  LargeAllocator() = default;
  template <typename Other>
  explicit LargeAllocator(const LargeAllocator<Other>& /*other*/) {}

  T* allocate(std::size_t count) { return static_cast<T*>(AllocateLarge(count * kBytes)); }
  void deallocate(T* memory, std::size_t count) {
    FreeLarge(static_cast<void*>(memory), count * kBytes);
  }
  friend bool operator==(const LargeAllocator&, const LargeAllocator&) = default;

 private:
  static constexpr std::size_t kBytes = sizeof(T);  // NOLINT(bugprone-sizeof-expression)
};

template <typename T>
using LargeVector = std::vector<T, LargeAllocator<T>>;

}  // namespace carillon
