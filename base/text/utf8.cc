#include "base/text/utf8.h"

#include <algorithm>

namespace carillon {
namespace {

// The length of the valid UTF-8 sequence that `text` begins with; 0: it begins with none.
std::size_t SequenceAt(std::string_view text) {
  const auto byte = [&](std::size_t i) { return static_cast<unsigned char>(text[i]); };
  const unsigned first = byte(0);
  if (first < 0x80) return 1;
  const std::size_t size = first >= 0xf0 ? 4 : first >= 0xe0 ? 3 : 2;
  if (first < 0xc2 || first > 0xf4 || text.size() < size) return 0;
  for (std::size_t i = 1; i < size; ++i) {
    if ((byte(i) & 0xc0) != 0x80) return 0;
  }
  const unsigned second = byte(1);
  const bool misses_range = (first == 0xe0 && second < 0xa0) || (first == 0xed && second > 0x9f) ||
                            (first == 0xf0 && second < 0x90) || (first == 0xf4 && second > 0x8f);
  return misses_range ? 0 : size;
}

}  // namespace

void AppendUtf8(std::uint32_t code, std::string* out) {
  const auto append = [out](std::uint32_t byte) { out->push_back(static_cast<char>(byte)); };
  if (code < 0x80) return append(code);
  if (code < 0x800) {
    append(0xc0 | code >> 6);
  } else if (code < 0x10000) {
    append(0xe0 | code >> 12);
    append(0x80 | (code >> 6 & 0x3f));
  } else {
    append(0xf0 | code >> 18);
    append(0x80 | (code >> 12 & 0x3f));
    append(0x80 | (code >> 6 & 0x3f));
  }
  append(0x80 | (code & 0x3f));
}

std::string RepairUtf8(std::string_view text) {
  std::string repaired;
  std::size_t copied = 0;
  for (std::size_t at = 0; at < text.size();) {
    const std::size_t size = SequenceAt(text.substr(at));
    if (size == 0) {
      repaired.append(text.substr(copied, at - copied)).append(kReplacementCharacter);
      copied = at + 1;
    }
    at += std::max<std::size_t>(size, 1);
  }
  repaired.append(text.substr(copied));
  return repaired;
}

}  // namespace carillon
