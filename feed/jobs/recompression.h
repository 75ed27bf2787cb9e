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
// events and no dictionary. Followers see that as a deletion that removes no events. Once it has
// run for `budget`, it finishes the epoch that it is working on, and returns where to continue. It
// may be repeated, and may run beside deletions. Requires: the dictionaries are of one bucket.
// Cost: reads all small chunks of their types.
StatusOr<Recompressed> Recompress(BucketStore* store, const DictionaryStatuses& dictionaries,
                                  Epoch from, Duration budget);

}  // namespace carillon
