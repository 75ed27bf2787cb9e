#include "query/values/letters.h"

#include <algorithm>
#include <clocale>
#include <cwctype>

#include "base/text/ascii.h"
#include "base/text/utf8.h"

namespace carillon::sql {
namespace {

// Takes the character of several bytes that `text` begins with; 0: there is none.
std::uint32_t TakeWideCharacter(std::string_view* text) {
  const auto byte = [&](std::size_t i) { return static_cast<unsigned char>((*text)[i]); };
  const std::size_t size = byte(0) >= 0xf0 ? 4 : byte(0) >= 0xe0 ? 3 : 2;
  if (byte(0) < 0xc2 || byte(0) > 0xf4 || size > text->size()) return 0;
  std::uint32_t code = byte(0) & (0x7fU >> size);
  for (std::size_t i = 1; i < size; ++i) {
    if ((byte(i) & 0xc0) != 0x80) return 0;
    code = code << 6 | (byte(i) & 0x3fU);
  }
  const std::uint32_t least = size == 4 ? 0x10000 : size == 3 ? 0x800 : 0x80;
  if (code < least || code > 0x10ffff || (code >= 0xd800 && code < 0xe000)) return 0;
  text->remove_prefix(size);
  return code;
}

}  // namespace

bool AppendInCase(std::string_view text, LetterCase letter_case, std::string* out) {
  static locale_t unicode = newlocale(LC_CTYPE_MASK, "C.UTF-8", nullptr);
  bool begins_word = true;
  while (!text.empty()) {
    const bool is_upper = letter_case == LetterCase::kUpper ||
                          (letter_case == LetterCase::kCapitalized && begins_word);
    if (const std::uint32_t code = TakeWideCharacter(&text); code != 0) {
      if (unicode == nullptr) return false;
      AppendUtf8(is_upper ? towupper_l(code, unicode) : towlower_l(code, unicode), out);
      begins_word = iswalnum_l(code, unicode) == 0;
      continue;
    }
    const char c = text[0];
    text.remove_prefix(1);
    out->push_back(is_upper ? AsciiUpper(c) : AsciiLower(c));
    begins_word = !IsDigit(c) && AsciiUpper(c) == AsciiLower(c);
  }
  return true;
}

std::string AsciiLowered(std::string_view text) {
  std::string lower(text);
  std::ranges::transform(lower, lower.begin(), AsciiLower);
  return lower;
}

}  // namespace carillon::sql
