#include "query/packed_numbers.h"

#include <algorithm>
#include <bit>

#include "base/chunk/chunk_codec.h"

namespace carillon {
namespace {

template <typename T>
Bytes Pack(std::span<const T> numbers) {
  T all = 0;
  for (const T number : numbers) all |= number;
  const auto width = static_cast<std::size_t>((std::bit_width(all) + 7) / 8);
  Bytes planes(numbers.size() * width, '\0');
  for (std::size_t place = 0; place < width; ++place) {
    char* const plane = planes.data() + place * numbers.size();
    for (std::size_t i = 0; i < numbers.size(); ++i) {
      plane[i] = static_cast<char>(numbers[i] >> (8 * place));
    }
  }
  return EncodeChunkValue(planes);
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
  ASSIGN_OR_RETURN(const Bytes planes, DecodeChunkValue(packed));
  const std::size_t width = count == 0 ? 0 : planes.size() / count;
  if (width > sizeof(T) || planes.size() != width * count) {
    return DataLoss("malformed numeric column: {} bytes for {} numbers", planes.size(), count);
  }
  std::vector<T> numbers(count);
  for (std::size_t place = 0; place < width; ++place) {
    const auto* const plane = reinterpret_cast<const unsigned char*>(planes.data() + place * count);
    for (std::size_t i = 0; i < count; ++i) {
      numbers[i] |= static_cast<T>(static_cast<T>(plane[i]) << (8 * place));
    }
  }
  return numbers;
}

template StatusOr<std::vector<std::uint32_t>> UnpackNumbers(ByteSpan, std::size_t);
template StatusOr<std::vector<std::uint64_t>> UnpackNumbers(ByteSpan, std::size_t);

}  // namespace carillon
