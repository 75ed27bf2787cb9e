#pragma once

#include <optional>
#include <string_view>

namespace carillon {

// In a program built with the CMake preset `quick`, returns a notice for the user that the program
// is slow, and how to build the fast one. nullopt in every other build.
std::optional<std::string_view> QuickBuildNotice();

}  // namespace carillon
