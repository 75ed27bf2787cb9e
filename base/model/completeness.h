#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/model/chunk_info.h"

// What a list's watermarks and writers mean for a reader of complete seconds. Every such reader
// decides by these functions. Pure. Design: docs/design/0034-complete-seconds.md.
namespace carillon {

// The cluster gives up a writer that is silent for so long. A reader waits no longer for one that
// lags.
inline constexpr std::uint64_t kWriterWaitSeconds = 120;

// Reads a reader's shorter wait. INVALID_ARGUMENT names the parameter.
StatusOr<std::uint32_t> ParseWait(std::string_view parameter, std::string_view text);

// A writer that has not sealed `seconds`, and for which nobody waits any longer.
struct MissingWriter {
  std::string dc;
  std::string name;
  EpochRange seconds;
  friend bool operator==(const MissingWriter&, const MissingWriter&) = default;
};

// The names of the writers that any of `seconds` lacks, sorted, each once. `dc`: empty for all.
std::vector<std::string> NamesOfMissing(std::span<const MissingWriter> writers,
                                        const EpochRange& seconds, std::string_view dc = {});
inline std::vector<std::string> NamesOfMissing(std::span<const MissingWriter> writers,
                                               const Second& second) {
  return NamesOfMissing(writers, {second.epoch, Epoch(second.epoch.value() + 1)}, second.dc);
}

// A promise that a stream has delivered every punctual event up to and including `epoch`.
struct TailMark {
  Epoch epoch;
  bool is_sealed = true;  // false: no writer was live, and the mark follows the clock
  // The seconds since the mark before may lack events: by a shortfall (shortfall.h), or because
  // they lack the writers `without`.
  bool is_partial = false;
  std::vector<std::string> without = {};
  friend bool operator==(const TailMark&, const TailMark&) = default;
};

// How far the writers of a bucket have sealed it.
struct Sealed {
  // The first second that is not complete. Without a live writer, the first that no writer sealed.
  Epoch limit;
  // The slowest dc with a live writer. Empty: there is none, and readers go by the clock.
  std::string slowest_dc = {};

  bool has_live_writer() const { return !slowest_dc.empty(); }
};
// A dc in `idle_dcs` holds nothing back. `dc`: only this one counts; empty: all.
Sealed SealedOf(std::span<const std::pair<std::string, Epoch>> watermarks,
                std::span<const std::string> idle_dcs, std::string_view dc = {});

}  // namespace carillon
