#include "query/column_values.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <numeric>

#include "base/chunk/chunk_codec.h"
#include "base/coding.h"
#include "query/packed_numbers.h"

namespace carillon::sql {
namespace {

constexpr double kMaxExact = 1e15;  // up to it a quotient by a power of ten is the nearest double

// Unlike Encode, 12.0 stays a double.
void PutExactly(const Value& value, Bytes* out) {
  if (value.kind != Kind::kDouble) return Encode(value, out);
  out->push_back(static_cast<char>(value.kind));
  PutFixed(out, std::bit_cast<std::uint64_t>(value.number));
  PutString(out, value.text);
}

std::uint64_t ZigZag(std::int64_t value) {
  return static_cast<std::uint64_t>(value) << 1 ^ static_cast<std::uint64_t>(value >> 63);
}
std::int64_t UnZigZag(std::uint64_t value) {
  return static_cast<std::int64_t>(value >> 1 ^ (~(value & 1) + 1));
}

bool IsWhole(double number) {
  return std::floor(number) == number;
}

}  // namespace

Bytes ColumnValues::EncodeWords(std::span<const Value> words,
                                std::span<const std::uint32_t> codes) {
  Bytes texts;
  for (const Value& word : words) PutExactly(word, &texts);
  Bytes out;
  PutVarint(&out, words.size());
  PutString(&out, EncodeChunkValue(texts));
  return out += PackNumbers(codes);
}

// How `values` are whole multiples of a power of ten. False: they are not.
bool ColumnValues::FindScaling(std::span<const Value> values, Scaling* scaling) {
  bool has_integers = false;
  bool has_whole_doubles = false;
  for (const Value& value : values) {
    if (value.is_null()) continue;
    if (value.kind == Kind::kInteger) {
      has_integers = true;
      continue;
    }
    if (value.kind != Kind::kDouble || !value.text.empty()) return false;
    has_whole_doubles = has_whole_doubles || IsWhole(value.number);
    const auto is_scaled = [&] {
      const auto power = static_cast<double>(kPowers[scaling->scale]);
      return std::abs(value.number * power) < kMaxExact &&
             std::round(value.number * power) / power == value.number;
    };
    while (!is_scaled()) {
      if (scaling->scale == kMaxDigits) return false;
      ++scaling->scale;
    }
  }
  scaling->wholes_are_integers = has_integers;
  return !(has_integers && has_whole_doubles);
}

std::optional<Bytes> ColumnValues::EncodeNumbers(std::span<const Value> values) {
  Scaling scaling;
  if (!FindScaling(values, &scaling)) return std::nullopt;
  const std::int64_t power = kPowers[scaling.scale];
  std::vector<std::int64_t> scaled(values.size());
  std::int64_t greatest = INT64_MIN;
  scaling.least = INT64_MAX;
  for (std::size_t i = 0; i < values.size(); ++i) {
    const Value& value = values[i];
    if (value.is_null()) continue;
    if (value.kind == Kind::kDouble) {
      scaled[i] = std::llround(value.number * static_cast<double>(power));
    } else if (__builtin_mul_overflow(value.integer, power, &scaled[i])) {
      return std::nullopt;
    }
    const Value back = Unscale(scaling, scaled[i]);
    if (back.kind != value.kind || Order(back, value) != 0) return std::nullopt;
    scaling.least = std::min(scaling.least, scaled[i]);
    greatest = std::max(greatest, scaled[i]);
  }
  const auto above_least = [&](std::int64_t number) {
    return static_cast<std::uint64_t>(number) - static_cast<std::uint64_t>(scaling.least);
  };
  // All 2^64 of them leave no number for null.
  if (greatest >= scaling.least && above_least(greatest) == UINT64_MAX) return std::nullopt;
  std::uint64_t step = 0;
  for (std::size_t i = 0; i < values.size() && step != 1; ++i) {
    if (!values[i].is_null()) step = std::gcd(step, above_least(scaled[i]));
  }
  scaling.step = std::max<std::uint64_t>(step, 1);
  std::vector<std::uint64_t> numbers(values.size());
  for (std::size_t i = 0; i < values.size(); ++i) {
    if (!values[i].is_null()) numbers[i] = above_least(scaled[i]) / scaling.step + 1;
  }
  Bytes out;
  PutFixed(&out, scaling.scale);
  PutFixed(&out, static_cast<std::uint8_t>(scaling.wholes_are_integers ? 1 : 0));
  PutVarint(&out, ZigZag(scaling.least));
  PutVarint(&out, scaling.step);
  return out += PackNumbers(numbers);
}

StatusOr<ColumnValues> ColumnValues::Decode(Form form, Bytes bytes, std::size_t rows) {
  const auto malformed = [&] {
    return DataLoss("a column of {} bytes is malformed", bytes.size());
  };
  ColumnValues values;
  Decoder decoder(bytes);
  if (form == Form::kNumbers) {
    values.scaling_.scale = decoder.Fixed<std::uint8_t>();
    values.scaling_.wholes_are_integers = decoder.Fixed<std::uint8_t>() != 0;
    values.scaling_.least = UnZigZag(decoder.Varint());
    values.scaling_.step = decoder.Varint();
    if (decoder.failed() || values.scaling_.scale > kMaxDigits) return malformed();
    ASSIGN_OR_RETURN(values.numbers_,
                     UnpackNumbers<std::uint64_t>(decoder.Take(decoder.remaining()), rows));
    return values;
  }
  if (form != Form::kWords) return malformed();
  const std::uint64_t count = decoder.Varint();
  const ByteSpan packed_words = decoder.String();
  if (decoder.failed()) return malformed();
  ASSIGN_OR_RETURN(Bytes texts, DecodeChunkValue(packed_words));
  values.texts_ = SharedBytes(std::move(texts));
  if (count > values.texts_.size()) return malformed();
  Decoder words(values.texts_.view());
  values.words_.reserve(count);
  for (std::uint64_t i = 0; i < count; ++i) values.words_.push_back(sql::Decode(&words));
  if (!words.Done()) return malformed();
  ASSIGN_OR_RETURN(values.codes_,
                   UnpackNumbers<std::uint32_t>(decoder.Take(decoder.remaining()), rows));
  const auto greatest = std::max_element(values.codes_.begin(), values.codes_.end());
  if (greatest != values.codes_.end() && *greatest >= count) return malformed();
  return values;
}

}  // namespace carillon::sql
