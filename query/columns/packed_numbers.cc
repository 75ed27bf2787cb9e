#include "query/columns/packed_numbers.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>
#include <utility>

#include "base/byte_vector.h"
#include "base/chunk/chunk_codec.h"
#include "base/coding.h"

namespace carillon {
namespace {

constexpr std::uint8_t kInPlanes = 1;       // else bit-packed
constexpr std::uint8_t kAsDifferences = 2;  // zigzag, each from the number before
constexpr unsigned kMaxPackedBits = 56;     // so that one load of 8 bytes has all of a number

template <typename T>
T ZigZagOf(T difference) {
  return static_cast<T>(difference << 1 ^ (0 - (difference >> (8 * sizeof(T) - 1))));
}

template <typename T>
Bytes PackBits(std::span<const T> numbers, unsigned width) {
  const std::size_t size = (numbers.size() * width + 7) / 8;
  Bytes bits(size + sizeof(std::uint64_t), '\0');
  char* to = bits.data();
  std::uint64_t pending = 0;
  unsigned filled = 0;
  for (const T number : numbers) {
    pending |= std::uint64_t{number} << filled;
    filled += width;
    std::memcpy(to, &pending, sizeof pending);
    to += filled / 8;
    pending >>= filled / 8 * 8;
    filled %= 8;
  }
  bits.resize(size);
  return bits;
}

// A plane has one byte of each number. It is compressed only if that makes it smaller.
template <typename T>
Bytes PackPlanes(std::span<const T> numbers, unsigned width) {
  Bytes out;
  Bytes plane(numbers.size(), '\0');
  for (unsigned shift = 0; shift < width; shift += 8) {
    std::ranges::transform(numbers, plane.begin(),
                           [shift](T number) { return static_cast<char>(number >> shift); });
    const Bytes frame = EncodeChunkValue(plane);
    PutString(&out, frame.size() < plane.size() - plane.size() / 16 ? frame : plane);
  }
  return out;
}

template <typename T>
Bytes Pack(std::span<const T> numbers) {
  std::vector<T> differences(numbers.size());
  std::size_t plain_bits = 0;
  std::size_t difference_bits = 0;
  for (std::size_t i = 1; i < numbers.size(); ++i) {
    differences[i] = ZigZagOf<T>(numbers[i] - numbers[i - 1]);
    plain_bits += std::bit_width(numbers[i]);
    difference_bits += std::bit_width(differences[i]);
  }
  const bool as_differences = difference_bits + 3 * numbers.size() < plain_bits;
  const std::span<const T> stored = as_differences ? differences : numbers;
  T all = 0;
  for (const T number : stored) all |= number;
  const auto width = static_cast<unsigned>(std::bit_width(all));
  const Bytes planes = PackPlanes(stored, width);
  // Planes must save half a bit of each number, and more than a short frame takes to set up.
  const std::size_t least_saving = std::max<std::size_t>(numbers.size() / 16, 256);
  const bool in_planes =
      width > kMaxPackedBits || planes.size() + least_saving < numbers.size() * width / 8;
  Bytes out;
  PutFixed(&out, static_cast<std::uint8_t>((in_planes ? kInPlanes : 0) |
                                           (as_differences ? kAsDifferences : 0)));
  PutFixed(&out, static_cast<std::uint8_t>(width));
  if (as_differences) PutVarint(&out, numbers[0]);
  return out += in_planes ? planes : PackBits(stored, width);
}

template <typename T>
bool UnpackBits(ByteSpan bits, unsigned width, std::span<T> numbers) {
  if (width > kMaxPackedBits || bits.size() != (numbers.size() * width + 7) / 8) return false;
  if (width == 0) return true;
  const std::uint64_t mask = (std::uint64_t{1} << width) - 1;
  std::size_t done = 0;
  // Eight numbers take `width` bytes.
  for (std::size_t at = 0; at + width + sizeof(std::uint64_t) <= bits.size(); at += width) {
#pragma GCC unroll 8
    for (unsigned i = 0; i < 8; ++i) {
      const auto word = LoadFixed<std::uint64_t>(bits.data() + at + i * width / 8);
      numbers[done + i] = static_cast<T>(word >> i * width % 8 & mask);
    }
    done += 8;
  }
  for (; done < numbers.size(); ++done) {
    const std::size_t at = done * width / 8;
    std::uint64_t word = 0;
    std::memcpy(&word, bits.data() + at, std::min(sizeof word, bits.size() - at));
    numbers[done] = static_cast<T>(word >> done * width % 8 & mask);
  }
  return true;
}

// Empty planes stand for zeros.
template <typename T>
void JoinPlanes(const std::array<ByteSpan, sizeof(T)>& planes, std::span<T> numbers) {
  constexpr std::size_t kPlanes = sizeof(T);
  constexpr int kRounds = std::countr_zero(kPlanes);
  std::size_t done = 0;
  for (; done + sizeof(ByteVector) <= numbers.size(); done += sizeof(ByteVector)) {
    ByteVector bytes[kPlanes];
#pragma GCC unroll 8
    for (std::size_t i = 0; i < kPlanes; ++i) {
      bytes[i] = planes[i].empty() ? ByteVector{} : LoadBytes(planes[i].data() + done);
    }
    // Each round interleaves the two halves, which doubles the adjacent bytes of a number.
#pragma GCC unroll 3
    for (int round = 0; round < kRounds; ++round) {
      ByteVector mixed[kPlanes];
#pragma GCC unroll 4
      for (std::size_t i = 0; i < kPlanes / 2; ++i) {
        const ByteVector a = bytes[i];
        const ByteVector b = bytes[kPlanes / 2 + i];
        mixed[2 * i] =
            __builtin_shufflevector(a, b, 0, 16, 1, 17, 2, 18, 3, 19, 4, 20, 5, 21, 6, 22, 7, 23);
        mixed[2 * i + 1] = __builtin_shufflevector(a, b, 8, 24, 9, 25, 10, 26, 11, 27, 12, 28, 13,
                                                   29, 14, 30, 15, 31);
      }
#pragma GCC unroll 8
      for (std::size_t i = 0; i < kPlanes; ++i) bytes[i] = mixed[i];
    }
#pragma GCC unroll 8
    for (std::size_t i = 0; i < kPlanes; ++i) {
      std::memcpy(&numbers[done + i * sizeof(ByteVector) / kPlanes], &bytes[i], sizeof(ByteVector));
    }
  }
  for (; done < numbers.size(); ++done) {
    for (std::size_t i = 0; i < kPlanes && !planes[i].empty(); ++i) {
      numbers[done] |= T{static_cast<std::uint8_t>(planes[i][done])} << 8 * i;
    }
  }
}

// Requires: `width` fits into T.
template <typename T>
bool UnpackPlanes(Decoder* decoder, unsigned width, std::span<T> numbers) {
  std::array<ByteSpan, sizeof(T)> planes;
  std::array<Bytes, sizeof(T)> decoded;
  for (std::size_t i = 0; i < planes.size() && 8 * i < width; ++i) {
    planes[i] = decoder->String();
    if (planes[i].size() == numbers.size()) continue;
    if (DecodedBytesOf(planes[i]) != numbers.size()) return false;
    StatusOr<Bytes> plane = DecodeChunkValue(planes[i]);
    if (!plane.ok() || plane->size() != numbers.size()) return false;
    decoded[i] = *std::move(plane);
    planes[i] = decoded[i];
  }
  JoinPlanes(planes, numbers);
  return decoder->Done();
}

}  // namespace

Bytes PackNumbers(std::span<const std::uint64_t> numbers) {
  return Pack(numbers);
}
Bytes PackNumbers(std::span<const std::uint32_t> numbers) {
  return Pack(numbers);
}

template <typename T>
StatusOr<std::vector<T>> UnpackNumbers(ByteSpan packed, std::size_t count) {
  Decoder decoder(packed);
  const auto flags = decoder.Fixed<std::uint8_t>();
  const unsigned width = decoder.Fixed<std::uint8_t>();
  auto last = static_cast<T>((flags & kAsDifferences) != 0 ? decoder.Varint() : 0);
  std::vector<T> numbers(count);
  const bool is_sound =
      !decoder.failed() && flags <= (kInPlanes | kAsDifferences) && width <= 8 * sizeof(T) &&
      ((flags & kInPlanes) != 0 ? UnpackPlanes<T>(&decoder, width, numbers)
                                : UnpackBits<T>(decoder.Take(decoder.remaining()), width, numbers));
  if (!is_sound)
    return DataLoss(
        "malformed column in a column file: {} bytes do not decode to {} packed integers",
        packed.size(), count);
  if ((flags & kAsDifferences) != 0) {
    for (T& number : numbers) number = last += number >> 1 ^ (0 - (number & 1));
  }
  return numbers;
}

template StatusOr<std::vector<std::uint32_t>> UnpackNumbers(ByteSpan, std::size_t);
template StatusOr<std::vector<std::uint64_t>> UnpackNumbers(ByteSpan, std::size_t);

}  // namespace carillon
