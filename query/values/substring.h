#pragma once

#include <array>
#include <cstddef>
#include <string>
#include <string_view>

// Searches in strings, 16 bytes at a time. With `ignores_case`, A to Z match a to z; the case of
// other letters still counts. Pure.
namespace carillon::sql {

// Returns the position of the first `part` in `text`, or npos. Cost: linear.
std::size_t FindSubstring(std::string_view text, std::string_view part, bool ignores_case);

bool AreEqual(std::string_view a, std::string_view b, bool ignores_case);

bool IsAscii(std::string_view text);

// The non-ASCII letters whose upper or lower case is an ASCII letter: I with a dot, i without one,
// the long s, and the Kelvin sign.
inline constexpr std::array<std::string_view, 4> kLettersWithAsciiCase = {"\u0130", "\u0131",
                                                                          "\u017f", "\u212a"};
// Whether `text` has one of these letters. If it has none, a case-insensitive search for an ASCII
// string needs to ignore only the case of A to Z.
bool HasLetterWithAsciiCase(std::string_view text);
// Returns `text` with these letters replaced by i, i, s, and k.
std::string WithAsciiCases(std::string_view text);

}  // namespace carillon::sql
