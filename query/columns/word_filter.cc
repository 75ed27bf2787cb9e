#include "query/columns/word_filter.h"

#include <array>
#include <cstring>

namespace carillon {
namespace {

// Odd numbers that spread the low half of a hash over the bits of a u32.
constexpr std::array<std::uint32_t, 8> kSalts = {0x47b6137bU, 0x44974d91U, 0x8824ad5bU,
                                                 0xa2b7289dU, 0x705495c7U, 0x2df1424bU,
                                                 0x9efc4947U, 0x5c6bfb31U};

std::size_t BlockOf(std::size_t filter_bytes, std::uint64_t hash) {
  return static_cast<std::size_t>((hash >> 32) * (filter_bytes / kFilterBlockBytes) >> 32) *
         kFilterBlockBytes;
}

std::uint32_t BitOf(std::size_t place, std::uint64_t hash) {
  return 1U << (static_cast<std::uint32_t>(hash) * kSalts[place] >> 27);
}

}  // namespace

void AppendWordFilter(std::span<const std::uint64_t> hashes, std::size_t blocks, Bytes* out) {
  const std::size_t begin = out->size();
  const std::size_t size = blocks * kFilterBlockBytes;
  out->resize(begin + size);
  for (const std::uint64_t hash : hashes) {
    char* const block = out->data() + begin + BlockOf(size, hash);
    std::array<std::uint32_t, kSalts.size()> bits{};
    std::memcpy(bits.data(), block, kFilterBlockBytes);
    for (std::size_t i = 0; i < bits.size(); ++i) bits[i] |= BitOf(i, hash);
    std::memcpy(block, bits.data(), kFilterBlockBytes);
  }
}

bool MayHaveWord(ByteSpan filter, std::uint64_t hash) {
  if (filter.empty()) return false;
  std::array<std::uint32_t, kSalts.size()> bits{};
  std::memcpy(bits.data(), filter.data() + BlockOf(filter.size(), hash), kFilterBlockBytes);
  std::uint32_t missing = 0;
  for (std::size_t i = 0; i < bits.size(); ++i) missing |= BitOf(i, hash) & ~bits[i];
  return missing == 0;
}

}  // namespace carillon
