#pragma once

#include <cstddef>
#include <string_view>

// Searches in strings, 16 bytes at a time. `ignores_case` concerns A to Z only. Pure.
namespace carillon::sql {

// As text.find(part). Cost: linear, unless many places have the first and the last byte of `part`.
std::size_t FindSubstring(std::string_view text, std::string_view part, bool ignores_case);

bool AreEqual(std::string_view a, std::string_view b, bool ignores_case);

bool IsAscii(std::string_view text);

// Whether `text` has one of the four letters beyond ASCII whose other case is in ASCII, such as the
// Kelvin sign. Without them, a search for ASCII that ignores the case of A to Z misses nothing.
bool HasLetterWithAsciiCase(std::string_view text);

}  // namespace carillon::sql
