#include "query/values/lookup_table.h"

#include <utility>

#include "base/text/ascii.h"
#include "base/time/event_time.h"
#include "query/values/compound.h"

namespace carillon::sql {
namespace {

// The value that a string spells, and one form for intervals of one length.
Value SpelledKey(const Value& key) {
  if (key.kind == Kind::kInterval) {
    return Value::Interval(
        0, static_cast<std::int64_t>(key.integer + Int128{key.months} * 30 * kDayUs));
  }
  if (key.kind == Kind::kDouble) return Value::Double(key.number);
  if (key.kind == Kind::kBool) return Value::Text(key.is_true() ? "true" : "false");
  if (key.kind != Kind::kText || key.text.empty()) return key;
  if (!IsDigit(key.text[0]) && key.text[0] != '-') return key;
  if (const std::optional<Value> number = NumberOf(key.text)) return SpelledKey(*number);
  const std::optional<std::int64_t> time = TimeOfText(key.text);
  return time ? Value::Time(*time) : key;
}

}  // namespace

std::uint64_t HashOfKeys(std::span<const Value> keys) {
  thread_local Bytes bytes;
  bytes.clear();
  for (const Value& key : keys) {
    if (key.kind == Kind::kJson) {
      bytes += CanonicalJson(key.text);
    } else {
      Encode(SpelledKey(key), &bytes);
    }
  }
  return Hash64(bytes);
}

void KeyIndex::Add(std::uint64_t hash, std::uint32_t row) {
  if (next_.size() <= row) next_.resize(std::size_t{row} + 1);
  const auto [place, is_new] = first_.try_emplace(hash, kEnd);
  next_[row] = std::exchange(place->second, row);
  is_unique_ = is_unique_ && is_new;
}

std::uint32_t KeyIndex::First(std::uint64_t hash) const {
  const auto found = first_.find(hash);
  return found == first_.end() ? kEnd : found->second;
}

LookupTable::LookupTable(std::size_t keys, std::size_t width, Bytes rows)
    : keys_(keys), width_(width), rows_(std::move(rows)) {
  const Hash128Value hash = Hash128(rows_);
  PutFixed(&digest_, hash.low);
  PutFixed(&digest_, hash.high);
  PutVarint(&digest_, keys);
  PutVarint(&digest_, width);
}

const KeyIndex& LookupTable::index() const {
  std::call_once(indexed_, [this] {
    std::vector<Value> row(width_);
    for (Decoder decoder(rows_); decoder.remaining() > 0;) {
      const auto start = static_cast<std::uint32_t>(rows_.size() - decoder.remaining());
      for (Value& value : row) value = Decode(&decoder);
      if (decoder.failed()) break;
      index_.Add(HashOfKeys(std::span(row).first(keys_)),
                 static_cast<std::uint32_t>(starts_.size()));
      starts_.push_back(start);
    }
  });
  return index_;
}

}  // namespace carillon::sql
