#include "feed/tail_position.h"

#include <limits>
#include <ranges>
#include <vector>

#include "base/model/chunk_key.h"
#include "feed/change_cursor.h"

namespace carillon {

// FIRST.FIRST_AFTER_GAP.FLOOR.LOG, and with `sent` also .COUNT and .AGE.DIGEST for each second.
std::string EncodeTailPosition(const TailPosition& position) {
  std::string text = fmt::format("{}.{}.{}.{}", position.first, position.first_after_gap,
                                 position.floor, position.log_cursor);
  if (!position.sent) return text;
  text += fmt::format(".{}", position.sent->size());
  for (const auto& [epoch, digest] : *position.sent) {
    text += fmt::format(".{}.{}", position.first.value() - epoch.value(), digest);
  }
  return text;
}

StatusOr<TailPosition> ParseTailPosition(std::string_view text) {
  constexpr std::size_t kLogAt = 3;
  constexpr std::size_t kCountAt = 4;
  const Status invalid =
      InvalidArgument("invalid cursor: pass the last cursor of the stream, or an empty one");
  TailPosition position;
  std::vector<std::uint64_t> numbers;
  for (const auto part : std::views::split(text, '.')) {
    if (numbers.size() == kLogAt) position.log_cursor = std::string_view(part);
    const StatusOr<std::uint64_t> number =
        numbers.size() == kLogAt ? 0 : ParseDecimal("cursor", std::string_view(part), kMaxEpoch);
    if (!number.ok()) return invalid;
    numbers.push_back(*number);
  }
  if (numbers.size() <= kLogAt || numbers[1] > numbers[0] ||
      !ParseChangeCursor(position.log_cursor).ok()) {
    return invalid;
  }
  position.first = Epoch(numbers[0]);
  position.first_after_gap = Epoch(numbers[1]);
  position.floor = Epoch(numbers[2]);
  if (numbers.size() == kCountAt) return position;
  const std::uint64_t count = numbers[kCountAt];
  if (count > TailPosition::kMaxDigests || numbers.size() != kCountAt + 1 + (2 * count)) {
    return invalid;
  }
  position.sent.emplace();
  for (std::size_t i = kCountAt + 1; i < numbers.size(); i += 2) {
    const std::uint64_t age = numbers[i];
    const std::uint64_t digest = numbers[i + 1];
    if (age == 0 || age > numbers[0] || digest > std::numeric_limits<std::uint32_t>::max()) {
      return invalid;
    }
    (*position.sent)[Epoch(numbers[0] - age)] = static_cast<std::uint32_t>(digest);
  }
  return position;
}

}  // namespace carillon
