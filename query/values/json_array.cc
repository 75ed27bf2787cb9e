#include "query/values/json_array.h"

#include <optional>
#include <utility>

#include "query/values/json_scanner.h"
#include "query/values/value.h"

namespace carillon::sql {
namespace {

bool IsRegularWord(std::string_view word, std::string* reprinted) {
  if (word == "true" || word == "false" || word == "null") return true;
  const std::optional<Value> number = word.empty() ? std::nullopt : NumberOf(word);
  if (!number || reprinted == nullptr) return number.has_value();
  const std::size_t before = reprinted->size();
  AppendText(*number, reprinted);
  if (std::string_view(*reprinted).substr(before) == word) {
    reprinted->resize(before);
  } else {
    reprinted->push_back(',');
  }
  return true;
}

}  // namespace

bool IsRegularArray(std::string_view json, std::string* reprinted) {
  const auto is_punctuation = [](char c) {
    return c == ',' || c == ':' || c == '[' || c == ']' || c == '{' || c == '}';
  };
  JsonScanner scanner(json, json.size());
  char last = ',';  // the first byte of the token before
  for (char next = scanner.Peek(); next != '\0'; next = scanner.Peek()) {
    const char before = std::exchange(last, next);
    if (is_punctuation(next)) {
      if (next == ':' && before != '"') return false;
      scanner.Take(next);
    } else if (!is_punctuation(before) ||
               !(next == '"' ? scanner.Skip() : IsRegularWord(scanner.TakeWord(), reprinted))) {
      return false;
    }
  }
  return scanner.at() == json.data() + json.size();
}

}  // namespace carillon::sql
