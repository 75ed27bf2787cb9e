#pragma once

#include <optional>
#include <string_view>

namespace carillon {

struct LinePair {
  std::string_view key;
  std::string_view value;  // without its quotes, and with its escapes
  // The pair is part of a quotation or of an SQL statement, so it says nothing about the line.
  bool is_quoted = false;
};

// Finds each key=value in a line of a log. The parameters of a URL and the options of a command are
// no such pairs. Pure. Threads: one caller at a time.
class LinePairs {
 public:
  // `line` outlives this object and its results.
  explicit LinePairs(std::string_view line) : rest_(line) {}

  // nullopt: the line has no further pair.
  std::optional<LinePair> Next();

 private:
  void PassText(std::string_view text);
  std::string_view TakeValue();

  std::string_view rest_;
  bool is_in_quotes_ = false;
  std::string_view awaited_keyword_;  // of SQL; behind it, the statement has pairs of its own
  bool is_in_sql_ = false;
};

}  // namespace carillon
