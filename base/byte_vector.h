#pragma once

#include <bit>
#include <cstdint>
#include <cstring>

#ifdef __SSE2__
#include <emmintrin.h>
#elif defined(__aarch64__)
#include <arm_neon.h>
#endif

// 16 bytes that are compared at once. The compiler turns `==`, `|`, and `&` into SSE2 or NEON.
namespace carillon {

using ByteVector = signed char __attribute__((vector_size(16)));

// Requires: 16 bytes at `from` can be read. They need no alignment.
inline ByteVector LoadBytes(const char* from) {
  ByteVector bytes;
  std::memcpy(&bytes, from, sizeof bytes);
  return bytes;
}

// Returns a mask in which bit i is set if byte i of a comparison's result is true. MatchBits uses
// it on other processors: a multiplication gathers one bit of each of 8 bytes.
inline unsigned PortableMatchBits(ByteVector matches) {
  static_assert(std::endian::native == std::endian::little);
  std::uint64_t halves[2];
  std::memcpy(halves, &matches, sizeof halves);
  const auto gather = [](std::uint64_t half) {
    return static_cast<unsigned>((half & 0x8080808080808080) * 0x0002040810204081 >> 56);
  };
  return gather(halves[0]) | gather(halves[1]) << 8;
}

// Bit i is set if byte i of the result of a comparison is true.
inline unsigned MatchBits(ByteVector matches) {
#ifdef __SSE2__
  return static_cast<unsigned>(_mm_movemask_epi8(std::bit_cast<__m128i>(matches)));
#elif defined(__aarch64__)
  // Each byte keeps the bit of its position, and three pairwise additions sum up each half.
  const auto positions = std::bit_cast<uint8x16_t>(vdupq_n_u64(0x8040201008040201));
  uint8x16_t bits = vandq_u8(vcltzq_s8(std::bit_cast<int8x16_t>(matches)), positions);
  bits = vpaddq_u8(bits, bits);
  bits = vpaddq_u8(bits, bits);
  return vgetq_lane_u16(vreinterpretq_u16_u8(vpaddq_u8(bits, bits)), 0);
#else
  return PortableMatchBits(matches);
#endif
}

}  // namespace carillon
