#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace carillon::sql {

enum class LetterCase : std::uint8_t { kLower, kUpper, kCapitalized };

// Appends `text` in that case, letter by letter, as PostgreSQL does in the locale C.UTF-8. Bytes
// that are not UTF-8 stay as they are. False: the text is not ASCII and the system lacks that
// locale. Threads: any, at once.
bool AppendInCase(std::string_view text, LetterCase letter_case, std::string* out);

// The characters of `text` from A to Z in lower case.
std::string AsciiLowered(std::string_view text);

}  // namespace carillon::sql
