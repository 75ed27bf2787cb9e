#pragma once

#include <algorithm>
#include <string_view>

// Takes a text apart. The results point into the text. Pure.
namespace carillon {

// Returns what precedes the first `separator`, or all of `*text` if it has none. Removes that and
// the separator from `*text`.
constexpr std::string_view TakeUntil(std::string_view* text, char separator) {
  const std::string_view taken = text->substr(0, text->find(separator));
  text->remove_prefix(std::min(taken.size() + 1, text->size()));
  return taken;
}

// Removes the first line from `*text`, and returns it without its newline. A carriage return before
// the newline stays in the result.
constexpr std::string_view TakeLine(std::string_view* text) {
  return TakeUntil(text, '\n');
}

// `text` without any of `characters` at its two ends.
constexpr std::string_view TrimAny(std::string_view text, std::string_view characters) {
  text.remove_prefix(std::min(text.find_first_not_of(characters), text.size()));
  return text.substr(0, text.find_last_not_of(characters) + 1);
}

}  // namespace carillon
