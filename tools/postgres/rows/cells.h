#pragma once

#include <deque>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace carillon::postgres {

// One value of a row.
struct Cell {
  enum class Kind : unsigned char {
    kNull,
    kPlain,  // a number, true, or false, as it is written
    kText,   // without quotes and escapes; a zero byte is U+FFFD, as PostgreSQL has no room for it
    kJson,   // a list or an object, as jsonb takes it
  };
  Kind kind = Kind::kNull;
  std::string_view text;
};

// Takes rows apart. One caller at a time.
class CellReader {
 public:
  CellReader();
  ~CellReader();

  // `row`: a JSON list, behind which 64 bytes may be read. The cells stay until the next call.
  // nullptr: it is no such list.
  const std::vector<Cell>* Read(std::string_view row);

 private:
  struct Parser;
  const std::unique_ptr<Parser> parser_;
  std::vector<Cell> cells_;
  std::deque<std::string> changed_;  // texts that differ from what came
};

}  // namespace carillon::postgres
