#include "base/text/json_escapes.h"

#include <algorithm>
#include <charconv>

#include "base/text/utf8.h"

namespace carillon {
namespace {

constexpr std::uint32_t kReplacement = 0xfffd;

// The four digits of "\uXXXX", which `text` begins with; false: it does not.
bool TakeUnit(std::string_view* text, std::uint32_t* unit) {
  if (text->size() < 6 || !text->starts_with("\\u")) return false;
  const char* const end = text->data() + 6;
  if (std::from_chars(text->data() + 2, end, *unit, 16).ptr != end) return false;
  text->remove_prefix(6);
  return true;
}

}  // namespace

void AppendUnescaped(std::string_view inside, std::string* out) {
  while (!inside.empty()) {
    const std::size_t plain = std::min(inside.find('\\'), inside.size());
    out->append(inside.substr(0, plain));
    inside.remove_prefix(plain);
    if (inside.empty()) return;
    std::uint32_t unit = 0;
    if (TakeUnit(&inside, &unit)) {
      std::uint32_t low = 0;
      const bool is_high = unit >= 0xd800 && unit < 0xdc00;
      std::string_view rest = inside;
      if (is_high && TakeUnit(&rest, &low) && low >= 0xdc00 && low < 0xe000) {
        inside = rest;
        unit = 0x10000 + ((unit - 0xd800) << 10) + (low - 0xdc00);
      } else if (unit >= 0xd800 && unit < 0xe000) {
        unit = kReplacement;  // half of a pair
      }
      AppendUtf8(unit, out);
      continue;
    }
    constexpr std::string_view kNames = "nrtbf";
    constexpr std::string_view kMeant = "\n\r\t\b\f";
    const char name = inside.size() > 1 ? inside[1] : '\\';
    const std::size_t known = kNames.find(name);
    out->push_back(known == std::string_view::npos ? name : kMeant[known]);
    inside.remove_prefix(std::min<std::size_t>(inside.size(), 2));
  }
}

}  // namespace carillon
