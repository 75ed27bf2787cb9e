#include "query/values/substring.h"

#include <algorithm>
#include <bit>
#include <vector>

#include "base/byte_vector.h"
#include "base/text/ascii.h"
#include "query/events/event_reader.h"

namespace carillon::sql {
namespace {

// Knuth, Morris, and Pratt's search, from the byte `from` on. Its time is linear for any input.
std::size_t FindLinearly(std::string_view text, std::size_t from, std::string_view part,
                         bool ignores_case) {
  std::vector<std::size_t> borders(part.size());
  const auto extend = [&](std::size_t matched, char next) {
    const auto fits = [&] {
      return ignores_case ? AsciiLower(part[matched]) == AsciiLower(next) : part[matched] == next;
    };
    while (matched > 0 && !fits()) matched = borders[matched - 1];
    return fits() ? matched + 1 : 0;
  };
  for (std::size_t i = 1; i < part.size(); ++i) borders[i] = extend(borders[i - 1], part[i]);
  for (std::size_t at = from, matched = 0; at < text.size(); ++at) {
    matched = extend(matched, text[at]);
    if (matched == part.size()) return at + 1 - matched;
  }
  return std::string_view::npos;
}

}  // namespace

bool AreEqual(std::string_view a, std::string_view b, bool ignores_case) {
  return a == b || (ignores_case && EqualFolded(a, b));
}

std::size_t FindSubstring(std::string_view text, std::string_view part, bool ignores_case) {
  constexpr std::size_t kStep = sizeof(ByteVector);
  if (part.empty()) return 0;
  if (text.size() < part.size()) return std::string_view::npos;
  const std::size_t places = text.size() - part.size() + 1;
  // This bit tells the case of a letter. That it equates other bytes too costs only a comparison.
  const signed char fold = ignores_case ? 0x20 : 0;
  const auto first = static_cast<signed char>(part.front() | fold);
  const auto last = static_cast<signed char>(part.back() | fold);
  const auto is_at = [&](std::size_t at) {
    return AreEqual({text.data() + at, part.size()}, part, ignores_case);
  };
  if (places < kStep) {
    for (std::size_t at = 0; at < places; ++at) {
      if ((text[at] | fold) == first && is_at(at)) return at;
    }
    return std::string_view::npos;
  }
  std::size_t compared = 0;  // at most so many bytes, in vain
  for (std::size_t next = 0; next < places; next += kStep) {
    const std::size_t from = std::min(next, places - kStep);  // the last step overlaps
    const char* const bytes = text.data() + from;
    unsigned found = MatchBits(((LoadBytes(bytes) | fold) == first) &
                               ((LoadBytes(bytes + part.size() - 1) | fold) == last));
    for (; found != 0; found &= found - 1) {
      const std::size_t at = from + static_cast<std::size_t>(std::countr_zero(found));
      if (is_at(at)) return at;
      compared += part.size();
      if (compared > 4 * kStep * (at + part.size()))
        return FindLinearly(text, at, part, ignores_case);
    }
  }
  return std::string_view::npos;
}

bool IsAscii(std::string_view text) {
  constexpr std::size_t kStep = sizeof(ByteVector);
  if (text.size() < kStep) return std::ranges::all_of(text, [](char c) { return c >= 0; });
  ByteVector all = LoadBytes(text.data() + text.size() - kStep);
  for (std::size_t at = 0; at + kStep < text.size(); at += kStep)
    all |= LoadBytes(text.data() + at);
  return MatchBits(all < 0) == 0;
}

bool HasLetterWithAsciiCase(std::string_view text) {
  return !IsAscii(text) && std::ranges::any_of(kLettersWithAsciiCase, [&](std::string_view letter) {
    return FindSubstring(text, letter, false) != std::string_view::npos;
  });
}

std::string WithAsciiCases(std::string_view text) {
  constexpr std::string_view kCases = "iisk";
  std::string folded(text);
  for (std::size_t i = 0; i < kCases.size(); ++i) {
    const std::string_view letter = kLettersWithAsciiCase[i];
    std::string_view rest = folded;
    std::string next;
    for (std::size_t at = rest.find(letter); at != std::string_view::npos; at = rest.find(letter)) {
      next.append(rest.substr(0, at)).push_back(kCases[i]);
      rest.remove_prefix(at + letter.size());
    }
    if (!next.empty()) folded = next.append(rest);
  }
  return folded;
}

}  // namespace carillon::sql
