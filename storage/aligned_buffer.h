#pragma once

#include <cstddef>
#include <memory>

#include "storage/file_system.h"

namespace carillon {

// Uninitialized memory whose address is a multiple of kUncachedUnitBytes, as reads and writes that
// bypass the page cache need it. Threads: as a plain array.
class AlignedBuffer {
 public:
  AlignedBuffer() = default;
  explicit AlignedBuffer(std::size_t size)
      : memory_(std::make_unique_for_overwrite<char[]>(size + kUncachedUnitBytes)), size_(size) {
    void* data = memory_.get();
    std::size_t space = size + kUncachedUnitBytes;
    data_ = static_cast<char*>(std::align(kUncachedUnitBytes, size, data, space));
  }

  char* data() const { return data_; }
  std::size_t size() const { return size_; }

 private:
  std::unique_ptr<char[]> memory_;
  char* data_ = nullptr;
  std::size_t size_ = 0;
};

}  // namespace carillon
