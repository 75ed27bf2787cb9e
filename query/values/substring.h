#pragma once

#include <cstddef>
#include <string_view>

// Searches in strings, 16 bytes at a time. With `ignores_case`, A to Z match a to z; the case of
// other letters still counts. Pure.
namespace carillon::sql {

// Returns the position of the first `part` in `text`, or npos. Cost: linear.
std::size_t FindSubstring(std::string_view text, std::string_view part, bool ignores_case);

bool AreEqual(std::string_view a, std::string_view b, bool ignores_case);

bool IsAscii(std::string_view text);

// Whether `text` has one of the four non-ASCII letters whose upper or lower case is an ASCII
// letter, such as the Kelvin sign (k). If it has none, a case-insensitive search for an ASCII
// string needs to ignore only the case of A to Z.
bool HasLetterWithAsciiCase(std::string_view text);

}  // namespace carillon::sql
