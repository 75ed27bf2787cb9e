#include "feed/tail_position.h"

#include "base/model/chunk_key.h"
#include "feed/change_cursor.h"

namespace carillon {

std::string EncodeTailPosition(const TailPosition& position) {
  return fmt::format("{}.{}.{}.{}", position.first, position.first_after_gap, position.floor,
                     position.log_cursor);
}

StatusOr<TailPosition> ParseTailPosition(std::string_view text) {
  const Status invalid =
      InvalidArgument("invalid cursor: pass the last cursor of the stream, or an empty one");
  TailPosition position;
  for (Epoch* const epoch : {&position.first, &position.first_after_gap, &position.floor}) {
    const std::size_t dot = text.find('.');
    const auto number = ParseDecimal("cursor", text.substr(0, dot), kMaxEpoch);
    if (dot == std::string_view::npos || !number.ok()) return invalid;
    *epoch = Epoch(*number);
    text.remove_prefix(dot + 1);
  }
  if (!ParseChangeCursor(text).ok() || position.first_after_gap > position.first) return invalid;
  position.log_cursor = text;
  return position;
}

}  // namespace carillon
