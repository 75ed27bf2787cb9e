#pragma once

#include <algorithm>
#include <type_traits>
#include <vector>

namespace carillon {

// Whether `list` has an element equal to `value`. Cost: O(size).
template <typename T>
bool Contains(const std::vector<T>& list, const std::type_identity_t<T>& value) {
  return std::find(list.begin(), list.end(), value) != list.end();
}

}  // namespace carillon
