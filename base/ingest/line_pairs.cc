#include "base/ingest/line_pairs.h"

#include <algorithm>
#include <cstddef>

#include "base/ingest/line_request.h"
#include "base/text/ascii.h"
#include "base/text/split.h"

namespace carillon {
namespace {

bool HasOddQuotes(std::string_view text) {
  return std::ranges::count(text, '"') % 2 == 1;
}

// A number goes on behind the comma of "1,200ms", and a duration behind the space of "2m 30s".
std::size_t EndOfBareValue(std::string_view text) {
  constexpr std::string_view kEnds = " \t,])";
  constexpr std::size_t kMaxBytes = 32;
  std::size_t end = std::min(text.find_first_of(kEnds), text.size());
  while (end < kMaxBytes && end + 1 < text.size() && IsDigit(text[0]) && IsDigit(text[end + 1])) {
    const std::size_t next = std::min(text.find_first_of(kEnds, end + 1), text.size());
    const bool goes_on = text[end] == ',' ||
                         (!IsDigit(text[end - 1]) && MillisecondsOfText(text.substr(0, next)) >
                                                         MillisecondsOfText(text.substr(0, end)));
    if (!goes_on) break;
    end = next;
  }
  return end;
}

}  // namespace

std::optional<LinePair> LinePairs::Next() {
  for (std::size_t sign = rest_.find('='); sign != rest_.npos; sign = rest_.find('=')) {
    LinePair pair{.key = rest_.substr(0, sign)};
    PassText(pair.key);
    pair.key.remove_prefix(pair.key.find_last_of(" \t[(,") + 1);
    pair.is_quoted = is_in_quotes_ || is_in_sql_ || pair.key.starts_with('\'');
    rest_.remove_prefix(sign + 1);
    pair.value = TakeValue();
    if (pair.key.find_first_of("/?") == pair.key.npos && !pair.key.starts_with('-')) return pair;
  }
  return std::nullopt;
}

// `text` stands between a value and the next equals sign.
void LinePairs::PassText(std::string_view text) {
  is_in_quotes_ = is_in_quotes_ != HasOddQuotes(text);
  while (!text.empty() && !is_in_sql_) {
    const std::string_view word = TrimAny(TakeUntil(&text, ' '), "[(\"'");
    const auto is_word = [word](std::string_view keyword) {
      return !word.empty() && std::ranges::equal(word, keyword, {}, AsciiLower);
    };
    is_in_sql_ = is_word(awaited_keyword_);
    if (is_word("select") || is_word("delete")) awaited_keyword_ = "where";
    if (is_word("update")) awaited_keyword_ = "set";
  }
}

std::string_view LinePairs::TakeValue() {
  if (is_in_quotes_ || !rest_.starts_with('"')) {
    const std::string_view value = rest_.substr(0, EndOfBareValue(rest_));
    rest_.remove_prefix(value.size());
    is_in_quotes_ = is_in_quotes_ && !HasOddQuotes(value);
    return value;
  }
  std::size_t end = 1;
  while (end < rest_.size() && rest_[end] != '"') end += rest_[end] == '\\' ? 2 : 1;
  const std::string_view value = rest_.substr(1, end - 1);
  rest_.remove_prefix(std::min(end + 1, rest_.size()));
  return value;
}

}  // namespace carillon
