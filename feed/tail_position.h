#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/status.h"

namespace carillon {

// What a new Tail needs to continue another one, on any node. Pure.
struct TailPosition {
  using Digests = std::map<Epoch, std::uint32_t>;
  static constexpr std::size_t kMaxDigests = 8;

  // The chunks that the logs named up to here are printed, or lie in the seconds from `first` on.
  std::string log_cursor;
  Epoch first;            // the new tail lists the seconds from here on
  Epoch first_after_gap;  // and from here on, if a log has a gap; not after `first`
  Epoch floor;            // nothing older is wanted
  // Only with MarkOptions::replaces: SentSeconds::newest. These seconds are before `first`.
  std::optional<Digests> sent = {};
};

// Encodes a position as letters, digits, '-', '_', and '.'.
std::string EncodeTailPosition(const TailPosition& position);
// INVALID_ARGUMENT: `text` is no result of EncodeTailPosition.
StatusOr<TailPosition> ParseTailPosition(std::string_view text);

}  // namespace carillon
