#include "query/stages/packed_rows.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "query/result/too_large.h"

namespace carillon::sql {
namespace {

// A value begins with a varint, whose low bits are its tag. The comments say what the other bits
// are.
enum PackedTag : std::uint8_t {
  kPackedConstant,  // 0: null, 1: false, 2: true
  kPackedInteger,
  kPackedTime,
  kPackedInterval,
  kPackedWord,    // its offset
  kPackedText,    // its length; the bytes follow
  kPackedDouble,  // nothing; 8 bytes follow
  kPackedOther,   // the length of its string; the kind, the months, 8 bytes, and the string follow
};
constexpr int kTagBits = 3;
constexpr std::size_t kMaxPackedHead = 24;  // bytes of a value without its string

char* PutHead(PackedTag tag, std::uint64_t number, char* to) {
  for (number = number << kTagBits | tag; number >= 0x80; number >>= 7) {
    *to++ = static_cast<char>(number | 0x80);
  }
  *to++ = static_cast<char>(number);
  return to;
}

std::uint64_t TakeHead(const char** from) {
  std::uint64_t head = 0;
  for (int shift = 0;; shift += 7) {
    const auto byte = static_cast<unsigned char>(*(*from)++);
    head |= std::uint64_t{byte & 0x7fU} << shift;
    if (byte < 0x80) return head;
  }
}

// Also the difference of two such numbers fits.
bool FitsHead(std::int64_t number) {
  constexpr std::int64_t kMost = std::int64_t{1} << 58;
  return number > -kMost && number < kMost;
}
std::uint64_t WithLowSign(std::int64_t number) {
  return static_cast<std::uint64_t>(number < 0 ? -2 * number - 1 : 2 * number);
}
std::int64_t OfLowSign(std::uint64_t number) {
  const auto half = static_cast<std::int64_t>(number / 2);
  return number % 2 == 0 ? half : -half - 1;
}

char* PutBytes(const void* from, std::size_t size, char* to) {
  if (size > 0) std::memcpy(to, from, size);
  return to + size;
}

class PackedPart final : public PartSink {
 public:
  PackedPart(std::size_t width, const Limits* limits, TakePacked end, TakePacked commit)
      : rows_(width, limits), poller_(limits), end_(std::move(end)), commit_(std::move(commit)) {}

  Status Add(std::span<const Value> row, std::uint64_t /*count*/) override {
    RETURN_IF_ERROR(poller_.Step());
    return rows_.Add(row);
  }
  Status End(std::span<const std::uint32_t> estimated) override {
    rows_.End(estimated);
    return end_ ? end_(&rows_) : OkStatus();
  }
  Status Commit() override { return commit_ ? commit_(&rows_) : OkStatus(); }

 private:
  PackedRows rows_;
  Poller poller_;
  const TakePacked end_;
  const TakePacked commit_;
};

}  // namespace

PackedRows::PackedRows(std::size_t width, const Limits* limits)
    : width_(width), limits_(limits), lease_(limits->budget) {
  constexpr std::int32_t kFirstCredit = 256;
  credits_.resize(width, kFirstCredit);
}

char* PackedRows::PackText(std::string_view text, std::size_t column, char* to) {
  constexpr std::size_t kMaxWordBytes = 255;
  constexpr std::size_t kMaxBytesOfWords = 16 << 10;
  constexpr std::int32_t kMaxCredit = 4096;
  std::int32_t& credit = credits_[column];
  if (credit > 0 && text.size() > 1 && text.size() <= kMaxWordBytes) {
    const auto word = offsets_of_words_.find(absl::string_view(text.data(), text.size()));
    if (word != offsets_of_words_.end()) {
      credit = std::min(credit + 1, kMaxCredit);
      return PutHead(kPackedWord, word->second, to);
    }
    --credit;
    if (const auto offset = static_cast<std::uint32_t>(words_.size()); offset < kMaxBytesOfWords) {
      offsets_of_words_.emplace(std::string(text), offset);
      words_.push_back(static_cast<char>(text.size()));
      words_.insert(words_.end(), text.begin(), text.end());
      return PutHead(kPackedWord, offset, to);
    }
  }
  return PutBytes(text.data(), text.size(), PutHead(kPackedText, text.size(), to));
}

char* PackedRows::Pack(const Value& value, std::size_t column, char* to) {
  switch (value.kind) {
    case Kind::kNull:
      return PutHead(kPackedConstant, 0, to);
    case Kind::kBool:
      return PutHead(kPackedConstant, value.is_true() ? 2 : 1, to);
    case Kind::kInteger:
      if (!FitsHead(value.integer)) break;
      return PutHead(kPackedInteger, WithLowSign(value.integer), to);
    case Kind::kTime:
      if (!FitsHead(value.integer) || value.integer == 0) break;
      if (base_time_ == 0) base_time_ = value.integer;
      return PutHead(kPackedTime, WithLowSign(value.integer - base_time_), to);
    case Kind::kInterval:
      if (!FitsHead(value.integer) || value.months != 0) break;
      return PutHead(kPackedInterval, WithLowSign(value.integer), to);
    case Kind::kDouble:
      if (!value.text.empty()) break;
      return PutBytes(&value.number, sizeof value.number, PutHead(kPackedDouble, 0, to));
    case Kind::kText:
      return PackText(value.text, column, to);
    case Kind::kJson:
      break;
  }
  to = PutHead(kPackedOther, value.text.size(), to);
  *to++ = static_cast<char>(value.kind);
  to = PutBytes(&value.months, sizeof value.months, to);
  to = PutBytes(&value.integer, sizeof value.integer, to);
  return PutBytes(value.text.data(), value.text.size(), to);
}

Status PackedRows::Add(std::span<const Value> row) {
  std::size_t most = size_ + width_ * kMaxPackedHead;
  for (const Value& value : row.first(width_)) most += value.text.size();
  if (most > bytes_.size()) {
    if (most > INT32_MAX) return QueryTooLarge("the result has more than 2 GiB in one part");
    const std::size_t size = most + most / 2;
    RETURN_IF_ERROR(lease_.Resize(size + 2 * words_.capacity()));
    bytes_.reserve(size);
    bytes_.resize(size);
  }
  char* to = bytes_.data() + size_;
  for (std::size_t column = 0; column < width_; ++column) to = Pack(row[column], column, to);
  size_ = static_cast<std::size_t>(to - bytes_.data());
  ++rows_;
  return OkStatus();
}

void PackedRows::ShrinkLease() {
  bytes_.resize(size_);
  bytes_.shrink_to_fit();
  const std::size_t bytes = size_ + words_.size() + starts_.size() * sizeof(Start);
  // Without a budget, the lease only reports the size.
  (void)lease_.Resize(bytes);  // best effort: it grows by at most a few KiB
}

void PackedRows::End(std::span<const std::uint32_t> estimated) {
  estimated_.assign(estimated.begin(), estimated.end());
  offsets_of_words_ = {};
  words_.shrink_to_fit();
  ShrinkLease();
}

void PackedRows::Unpack(std::size_t* at, Value* row) const {
  const char* from = bytes_.data() + *at;
  for (Value& value : std::span(row, width_)) {
    const std::uint64_t head = TakeHead(&from);
    const std::uint64_t number = head >> kTagBits;
    switch (static_cast<PackedTag>(head % (1 << kTagBits))) {
      case kPackedConstant:
        value = number == 0 ? Value::Null() : Value::Bool(number == 2);
        break;
      case kPackedInteger:
        value = Value::Integer(OfLowSign(number));
        break;
      case kPackedTime:
        value = Value::Time(base_time_ + OfLowSign(number));
        break;
      case kPackedInterval:
        value = Value::Interval(0, OfLowSign(number));
        break;
      case kPackedWord:
        value = Value::Text({&words_[number + 1], static_cast<unsigned char>(words_[number])});
        break;
      case kPackedText:
        value = Value::Text({from, number});
        from += number;
        break;
      case kPackedDouble:
        value = Value::Double(LoadFixed<double>(from));
        from += sizeof(double);
        break;
      case kPackedOther:
        value.kind = static_cast<Kind>(*from++);
        value.months = LoadFixed<std::int32_t>(from);
        from += sizeof value.months;
        std::memcpy(&value.integer, from, sizeof value.integer);
        value.text = {from + sizeof value.integer, number};
        from += sizeof value.integer + number;
        break;
    }
  }
  *at = static_cast<std::size_t>(from - bytes_.data());
}

Status PackedRows::ForEachRow(const VisitRow& visit) const {
  std::vector<Value> row(width_);
  for (std::size_t at = 0, left = rows_; left > 0; --left) {
    Unpack(&at, row.data());
    RETURN_IF_ERROR(visit(row));
  }
  return OkStatus();
}

Status PackedRows::SortByBucket(std::span<const std::uint32_t> keys, Buckets kept) {
  struct Entry {
    std::uint32_t bucket = 0;
    std::uint32_t end = 0;
  };
  RETURN_IF_ERROR(lease_.Resize(2 * size_ + words_.size() + rows_ * sizeof(Entry)));
  std::vector<Entry> entries(rows_);
  std::vector<Value> row(width_);
  std::vector<Value> key(std::min(keys.size(), kMaxBucketKeys));
  std::vector<Start> starts(kKeyBuckets + 1);
  Poller poller(limits_);
  std::size_t at = 0;
  for (Entry& entry : entries) {
    RETURN_IF_ERROR(poller.Step());
    const std::size_t begin = at;
    Unpack(&at, row.data());
    for (std::size_t i = 0; i < key.size(); ++i) key[i] = row[keys[i]];
    entry = {.bucket = BucketOfKeys(key), .end = static_cast<std::uint32_t>(at)};
    if (entry.bucket < kept.first || entry.bucket >= kept.limit) continue;
    starts[entry.bucket + 1].offset += static_cast<std::uint32_t>(at - begin);
    ++starts[entry.bucket + 1].row;
  }
  for (std::uint32_t bucket = 0; bucket < kKeyBuckets; ++bucket) {
    starts[bucket + 1].offset += starts[bucket].offset;
    starts[bucket + 1].row += starts[bucket].row;
  }
  starts_ = starts;
  std::vector<char> sorted(starts.back().offset);
  std::uint32_t begin = 0;
  for (const Entry& entry : entries) {
    if (entry.bucket >= kept.first && entry.bucket < kept.limit) {
      PutBytes(bytes_.data() + begin, entry.end - begin,
               sorted.data() + starts[entry.bucket].offset);
      starts[entry.bucket].offset += entry.end - begin;
    }
    begin = entry.end;
  }
  bytes_ = std::move(sorted);
  DropFrom(kept.limit);
  return OkStatus();
}

void PackedRows::DropFrom(std::uint32_t bucket) {
  starts_.resize(std::min<std::size_t>(bucket + 1, starts_.size()));
  starts_.shrink_to_fit();
  size_ = starts_.back().offset;
  rows_ = starts_.back().row;
  ShrinkLease();
}

PackedRows::Range PackedRows::RangeOf(Buckets buckets) const {
  if (!is_sorted()) return {.begin = 0, .end = size_, .rows = rows_};
  const Start& first = starts_[std::min<std::size_t>(buckets.first, starts_.size() - 1)];
  const Start& limit = starts_[std::min<std::size_t>(buckets.limit, starts_.size() - 1)];
  return {.begin = first.offset, .end = limit.offset, .rows = limit.row - first.row};
}

std::size_t PackedRows::UnpackedBytesOf(Buckets buckets) const {
  const Range range = RangeOf(buckets);
  return UnpackedBytes(range.rows, width_, range.end - range.begin);
}

StatusOr<FlatRows> FlatRows::Of(std::span<const PackedRows> runs, Buckets buckets,
                                std::size_t width, const Limits& limits) {
  FlatRows flat;
  flat.width_ = width;
  for (const PackedRows& run : runs) {
    flat.size_ += run.RangeOf(buckets).rows;
    AddEstimated(run.estimated(), &flat.estimated_);
  }
  // With a budget, the limit is that of the rows' numbers.
  if (flat.size_ > limits.rows)
    return QueryTooLarge("the result has more than {} rows", limits.rows);
  flat.lease_ = Lease(limits.budget);
  RETURN_IF_ERROR(flat.lease_.Resize(flat.size_ * width * sizeof(Value)));
  flat.values_.reserve(flat.size_ * width);
  Poller poller(&limits);
  for (const PackedRows& run : runs) {
    const PackedRows::Range range = run.RangeOf(buckets);
    for (std::size_t at = range.begin, left = range.rows; left > 0; --left) {
      RETURN_IF_ERROR(poller.Step());
      const std::size_t first = flat.values_.size();
      flat.values_.resize(first + width);
      run.Unpack(&at, flat.values_.data() + first);
    }
  }
  return flat;
}

void AddEstimated(std::span<const std::uint32_t> more, std::vector<std::uint32_t>* columns) {
  for (const std::uint32_t column : more) {
    const auto place = std::ranges::lower_bound(*columns, column);
    if (place == columns->end() || *place != column) columns->insert(place, column);
  }
}

std::unique_ptr<PartSink> PackingSink(std::size_t width, const Limits* limits, TakePacked end,
                                      TakePacked commit) {
  return std::make_unique<PackedPart>(width, limits, std::move(end), std::move(commit));
}

}  // namespace carillon::sql
