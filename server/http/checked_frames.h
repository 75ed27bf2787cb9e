#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "base/bytes.h"

namespace carillon {

// Remembers the chunks whose stored frames may go into an HTTP response unopened. A client can put
// any bytes, so a node decompresses a chunk for its first reader, unless the manifest says that
// a node has done so (ChunkInfo::is_checked). The node's other readers rely on that check.
//
// A new chunk replaces an arbitrary older one. Threads: any. Memory: 16 bytes for each of kSlots.
class CheckedFrames {
 public:
  static constexpr std::size_t kSlots = std::size_t{1} << 16;

  // Identifies the value of a chunk. `crc` is the CRC32C of `value`.
  static std::uint64_t IdOf(std::string_view key, ByteSpan value, std::uint32_t crc);

  bool Contains(std::uint64_t id) const { return slots_[id % kSlots] == id; }
  // Remembers `id` and returns true if every HTTP client can decompress `value`, and its last line
  // is complete. Requires: DecodeChunkValue made `decoded` from `value`.
  bool Check(std::uint64_t id, ByteSpan value, ByteSpan decoded);
  // Check and AddCount for a chunk whose entry is checked, and has this many `events`.
  void AddChecked(std::uint64_t id, ByteSpan value, std::uint64_t events);

  // The number of events of a chunk that AddCount was called for, if this node still knows it.
  std::optional<std::uint64_t> FindCount(std::uint64_t id) const;
  // The chunk has `events` lines, which CheckedLines leaves as they are.
  void AddCount(std::uint64_t id, std::uint64_t events);

 private:
  static constexpr std::uint64_t kCountMask = (std::uint64_t{1} << 24) - 1;

  bool AddIfPortable(std::uint64_t id, ByteSpan value);

  std::array<std::atomic<std::uint64_t>, kSlots> slots_ = {};
  std::array<std::atomic<std::uint64_t>, kSlots> counts_ = {};  // in the lowest bits of the id
};

}  // namespace carillon
