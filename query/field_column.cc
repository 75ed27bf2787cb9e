#include "query/field_column.h"

#include <algorithm>

#include "base/hash.h"
#include "query/event_reader.h"
#include "query/json_scanner.h"

namespace carillon::sql {
namespace {

bool TakeToken(std::string_view token, Scratch* scratch, Value* value) {
  JsonScanner json(token, token.size());
  return TakeScalar(&json, scratch, value);
}

}  // namespace

std::uint64_t HashOfWord(const Value& value) {
  const bool is_word = value.kind == Kind::kText || ToInteger(value).has_value();
  if (!is_word) return 0;
  thread_local Bytes bytes;
  bytes.clear();
  Encode(value, &bytes);
  return std::max<std::uint64_t>(Hash64(bytes), 1);
}

std::size_t FieldColumn::size() const {
  switch (state_) {
    case State::kCodes:
      return codes_.size();
    case State::kNumbers:
      return numbers_.size();
    case State::kHashes:
      return hashes_.size();
  }
  return 0;
}

void FieldColumn::Resize(std::size_t rows) {
  switch (state_) {
    case State::kCodes:
      return codes_.resize(rows);
    case State::kNumbers:
      return numbers_.resize(rows);
    case State::kHashes:
      return hashes_.resize(rows);
  }
}

void FieldColumn::CutTo(std::size_t rows) {
  if (size() > rows) Resize(rows);
}

bool FieldColumn::Add(std::size_t row, std::string_view token) {
  Resize(row);
  if (state_ == State::kCodes) return AddCode(token);
  thread_local Scratch scratch;
  scratch.Clear();
  Value value;
  if (!TakeToken(token, &scratch, &value)) return false;
  if (state_ == State::kNumbers) {
    const bool is_plain = value.is_null() || (value.is_number() && value.text.empty());
    if (is_plain) {
      numbers_.push_back(value);
      return true;
    }
    LeaveNumbers();
  }
  hashes_.push_back(HashOfWord(value));
  return true;
}

bool FieldColumn::AddCode(std::string_view token) {
  if (token != last_token_) {
    const auto found = known_.find(token);
    if (found != known_.end()) {
      last_token_ = found->first;
      last_code_ = found->second;
    } else {
      Scratch scratch;
      Value value;
      if (!TakeToken(token, &scratch, &value)) return false;
      if (!value.text.empty()) value.text = texts_.emplace_back(value.text);
      last_token_ = texts_.emplace_back(token);
      last_code_ = static_cast<std::uint32_t>(values_.size());
      known_.emplace(last_token_, last_code_);
      values_.push_back(value);
      text_bytes_ += value.text.size() + token.size();
    }
  }
  codes_.push_back(last_code_);
  if (values_.size() > kMaxValues || text_bytes_ > kMostTextBytes) LeaveCodes();
  return true;
}

void FieldColumn::LeaveCodes() {
  const bool is_numeric = std::all_of(values_.begin(), values_.end(), [](const Value& value) {
    return value.is_null() || (value.is_number() && value.text.empty());
  });
  if (is_numeric) {
    state_ = State::kNumbers;
    numbers_.reserve(codes_.size());
    for (const std::uint32_t code : codes_) numbers_.push_back(values_[code]);
  } else {
    state_ = State::kHashes;
    std::vector<std::uint64_t> hashes(values_.size());
    std::transform(values_.begin(), values_.end(), hashes.begin(), HashOfWord);
    hashes_.reserve(codes_.size());
    for (const std::uint32_t code : codes_) hashes_.push_back(hashes[code]);
  }
  codes_ = {};
  values_ = {};
  known_ = {};
  texts_ = {};
}

void FieldColumn::LeaveNumbers() {
  state_ = State::kHashes;
  hashes_.resize(numbers_.size());
  std::transform(numbers_.begin(), numbers_.end(), hashes_.begin(), HashOfWord);
  numbers_ = {};
}

std::optional<FieldColumn::Encoded> FieldColumn::Encode(std::size_t rows) const {
  if (state_ == State::kCodes) {
    std::vector<std::uint32_t> codes = codes_;
    codes.resize(rows);
    return Encoded{.form = ColumnValues::Form::kWords,
                   .bytes = ColumnValues::EncodeWords(values_, codes)};
  }
  if (state_ != State::kNumbers) return std::nullopt;
  std::vector<Value> numbers = numbers_;
  numbers.resize(rows);
  std::optional<Bytes> bytes = ColumnValues::EncodeNumbers(numbers);
  if (!bytes) return std::nullopt;
  return Encoded{.form = ColumnValues::Form::kNumbers, .bytes = *std::move(bytes)};
}

void FieldColumn::AppendWords(std::size_t first, std::size_t limit,
                              std::vector<std::uint64_t>* hashes) const {
  limit = std::min(limit, size());
  std::uint32_t last = 0;
  for (std::size_t row = first; row < limit; ++row) {
    std::uint64_t hash = 0;
    if (state_ == State::kCodes) {
      if (codes_[row] == last) continue;
      last = codes_[row];
      hash = HashOfWord(values_[last]);
    } else {
      hash = state_ == State::kNumbers ? HashOfWord(numbers_[row]) : hashes_[row];
    }
    if (hash != 0) hashes->push_back(hash);
  }
}

}  // namespace carillon::sql
