#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace carillon::sql {

// PostgreSQL's parser cuts names to 63 bytes, and fields can have longer ones. This class replaces
// such names by placeholders for the parser, and puts them back into its tree. Pure.
class LongNames {
 public:
  static constexpr std::size_t kMaxParsedBytes = 63;

  // Requires: `sql` has no zero byte.
  explicit LongNames(std::string_view sql);

  // The SQL to pass to PostgreSQL's parser, with placeholders for the long names. Each keyword,
  // name, and literal begins at the same byte as in the original, so positions stay valid.
  const std::string& sql() const { return sql_; }
  // Returns `text`, the parser's JSON tree or error message, with each placeholder replaced by the
  // original long name. The names are escaped as in a JSON string.
  std::string Restore(std::string_view text) const;

 private:
  void Replace(std::size_t begin, std::size_t size);

  std::string sql_;
  std::string prefix_;  // a placeholder is this, and an index of `names_`
  std::vector<std::string> names_;
};

}  // namespace carillon::sql
