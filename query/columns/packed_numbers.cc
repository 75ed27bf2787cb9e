#include "query/columns/packed_numbers.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>
#include <utility>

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

template <typename T>
void AddPlane(ByteSpan plane, unsigned shift, std::span<T> numbers) {
  constexpr std::size_t kStep = 16;  // a fixed count on a copy lets the compiler use SIMD
  std::size_t done = 0;
  for (; done + kStep <= numbers.size(); done += kStep) {
    std::array<std::uint8_t, kStep> bytes{};
    std::memcpy(bytes.data(), plane.data() + done, kStep);
    T* const to = numbers.data() + done;
    for (std::size_t i = 0; i < kStep; ++i) to[i] |= T{bytes[i]} << shift;
  }
  for (; done < numbers.size(); ++done) {
    numbers[done] |= T{static_cast<std::uint8_t>(plane[done])} << shift;
  }
}

template <typename T>
bool UnpackPlanes(Decoder* decoder, unsigned width, std::span<T> numbers) {
  for (unsigned shift = 0; shift < width; shift += 8) {
    const ByteSpan stored = decoder->String();
    if (stored.size() == numbers.size()) {
      AddPlane(stored, shift, numbers);
      continue;
    }
    if (DecodedBytesOf(stored) != numbers.size()) return false;
    const StatusOr<Bytes> plane = DecodeChunkValue(stored);
    if (!plane.ok() || plane->size() != numbers.size()) return false;
    AddPlane(*plane, shift, numbers);
  }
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
  if (!is_sound) return DataLoss("malformed column: {} bytes for {} numbers", packed.size(), count);
  if ((flags & kAsDifferences) != 0) {
    for (T& number : numbers) number = last += number >> 1 ^ (0 - (number & 1));
  }
  return numbers;
}

template StatusOr<std::vector<std::uint32_t>> UnpackNumbers(ByteSpan, std::size_t);
template StatusOr<std::vector<std::uint64_t>> UnpackNumbers(ByteSpan, std::size_t);

}  // namespace carillon
