#pragma once

#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/status.h"

namespace carillon {

// What a new Tail needs to continue another one, on any node. Pure.
struct TailPosition {
  std::string
      log_cursor;  // the chunks that the logs named up to here are printed, or from `first` on
  Epoch first;     // the new tail lists the seconds from here on
  Epoch first_after_gap;  // and from here on, if a log has a gap; not after `first`
  Epoch floor;            // nothing older is wanted
};

// Encodes a position as letters, digits, '-', '_', and '.'.
std::string EncodeTailPosition(const TailPosition& position);
// INVALID_ARGUMENT: `text` is no result of EncodeTailPosition.
StatusOr<TailPosition> ParseTailPosition(std::string_view text);

}  // namespace carillon
