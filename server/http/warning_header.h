#pragma once

#include <algorithm>
#include <string>
#include <utility>

namespace carillon {

// The name and value of a header or trailer with a warning. A value holds only printable ASCII.
inline std::pair<std::string, std::string> WarningHeader(std::string warning) {
  std::ranges::replace_if(
      warning, [](char c) { return c < ' ' || c > '~'; }, '?');
  return {"X-Carillon-Warning", std::move(warning)};
}

}  // namespace carillon
