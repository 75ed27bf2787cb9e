#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace carillon {

// The word of `known` that is closest to `typed`, ignoring case. nullopt: none is close enough. The
// edit distance may be at most `max_letters`, and at most a third of the length of `typed` without
// its leading dashes, rounded up.
std::optional<std::string> NearestSpelling(std::string_view typed,
                                           const std::vector<std::string>& known,
                                           std::size_t max_letters = 3);

}  // namespace carillon
