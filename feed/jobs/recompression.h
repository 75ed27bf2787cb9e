#pragma once

#include <cstdint>
#include <optional>

#include "feed/dictionaries.h"

namespace carillon {

struct Recompressed {
  std::uint64_t chunks = 0;
  std::optional<Epoch> next_from = {};  // nullopt: all is done
};

// Replaces each chunk from `from` on that needs one of `dictionaries` by a chunk with the same
// events and no dictionary. To followers, that is a deletion of no events. Returns at the end of
// the first second after `budget`. It may be repeated, and may run beside deletions. Requires: the
// dictionaries are of one bucket. Cost: reads all small chunks of their types.
StatusOr<Recompressed> Recompress(BucketStore* store, const DictionaryStatuses& dictionaries,
                                  Epoch from, Duration budget);

}  // namespace carillon
