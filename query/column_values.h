#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/bytes.h"
#include "base/status.h"
#include "query/value.h"

// What one field has in many events, as few bytes (docs/FORMATS.md, "Column file"). Pure.
namespace carillon::sql {

// The values of some rows. They are exactly those that were encoded, kinds and digits included.
// Threads: any may read it.
class ColumnValues {
 public:
  enum class Form : std::uint8_t {
    kLeftOut = 0,  // of a field that is not kept: it has no bytes
    kWords = 1,    // few different values, and which of them each row has
    kNumbers = 2,  // integers, and decimals with up to six digits behind the point
  };

  // `codes`: of each row, the place of its value in `words`.
  static Bytes EncodeWords(std::span<const Value> words, std::span<const std::uint32_t> codes);
  // nullopt: some are neither null nor such numbers.
  static std::optional<Bytes> EncodeNumbers(std::span<const Value> values);

  // DATA_LOSS: not what an Encode function wrote for so many rows.
  static StatusOr<ColumnValues> Decode(Form form, Bytes bytes, std::size_t rows);

  std::size_t rows() const { return codes_.empty() ? numbers_.size() : codes_.size(); }
  // Texts are those of this object.
  Value At(std::size_t row) const {
    return codes_.empty() ? OfNumber(numbers_[row]) : words_[codes_[row]];
  }
  // Of kWords; else both are empty.
  std::span<const Value> words() const { return words_; }
  std::span<const std::uint32_t> codes() const { return codes_; }
  // Of kNumbers: for each row a number that is greater where the value is; 0: null.
  std::span<const std::uint64_t> numbers() const { return numbers_; }
  Value OfNumber(std::uint64_t number) const {
    if (number == 0) return Value::Null();
    return Unscale(scaling_, static_cast<std::int64_t>(static_cast<std::uint64_t>(scaling_.least) +
                                                       scaling_.step * (number - 1)));
  }

 private:
  // The number of a row is (least + step * (n - 1)) / 10^scale; null if n is 0.
  struct Scaling {
    std::uint8_t scale = 0;
    bool wholes_are_integers = true;  // else they are doubles: 12.0
    std::int64_t least = 0;
    std::uint64_t step = 1;
  };
  static constexpr std::size_t kMaxDigits = 6;
  static constexpr std::int64_t kPowers[kMaxDigits + 1] = {1,      10,      100,      1'000,
                                                           10'000, 100'000, 1'000'000};
  static bool FindScaling(std::span<const Value> values, Scaling* scaling);
  static Value Unscale(const Scaling& scaling, std::int64_t number) {
    const std::int64_t power = kPowers[scaling.scale];
    if (scaling.wholes_are_integers && (power == 1 || number % power == 0)) {
      return Value::Integer(number / power);
    }
    return Value::Double(static_cast<double>(number) / static_cast<double>(power));
  }

  SharedBytes texts_;  // what words_ point into
  std::vector<Value> words_;
  std::vector<std::uint32_t> codes_;
  std::vector<std::uint64_t> numbers_;
  Scaling scaling_;
};

}  // namespace carillon::sql
