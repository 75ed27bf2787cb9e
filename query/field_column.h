#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <absl/container/flat_hash_map.h>

#include "base/hash.h"
#include "query/column_values.h"

namespace carillon::sql {

// What a field has in event after event, while a block is made of them. It begins with a list of
// the different values; when there are too many, it goes over to the numbers themselves, or, for
// texts, to nothing but their hashes. One caller at a time.
class FieldColumn {
 public:
  // `token`: a text in its quotes, a number, true, false, or null, as it stands in the event of
  // this row. Rows ascend; those between have null. False: it is none of these.
  bool Add(std::size_t row, std::string_view token);
  // Forgets all rows from `rows` on.
  void CutTo(std::size_t rows);

  // nullopt: it cannot be kept. The result stands for `rows` rows.
  struct Encoded {
    ColumnValues::Form form = ColumnValues::Form::kLeftOut;
    Bytes bytes;
  };
  std::optional<Encoded> Encode(std::size_t rows) const;

  // Appends the hash of each word (HashOfWord) in the rows [first, limit), most of them once.
  void AppendWords(std::size_t first, std::size_t limit, std::vector<std::uint64_t>* hashes) const;

 private:
  struct TokenHash {
    std::size_t operator()(std::string_view token) const { return Hash64(token); }
  };
  static constexpr std::size_t kMaxValues = 8192;
  static constexpr std::size_t kMostTextBytes = std::size_t{1} << 20;
  enum class State : std::uint8_t { kCodes, kNumbers, kHashes };

  std::size_t size() const;
  void Resize(std::size_t rows);
  bool AddCode(std::string_view token);
  void LeaveCodes();
  void LeaveNumbers();

  State state_ = State::kCodes;
  // kCodes: code 0 is null.
  std::vector<std::uint32_t> codes_;
  std::vector<Value> values_{Value::Null()};
  std::deque<std::string> texts_;  // of values_ and of the keys of known_
  absl::flat_hash_map<std::string_view, std::uint32_t, TokenHash> known_;  // by token
  std::size_t text_bytes_ = 0;
  std::string_view last_token_;
  std::uint32_t last_code_ = 0;
  std::vector<Value> numbers_;         // kNumbers
  std::vector<std::uint64_t> hashes_;  // kHashes; 0: no word
};

// What stands for a text or a whole number in the filters of words; 0: for no other value.
std::uint64_t HashOfWord(const Value& value);

}  // namespace carillon::sql
