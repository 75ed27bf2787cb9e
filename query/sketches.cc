#include "query/sketches.h"

#include <algorithm>
#include <bit>
#include <cmath>

namespace carillon::sql {
namespace {

constexpr int kFractionBits = 7;  // of a double, kept in a bucket's number: 128 buckets an octave

// Buckets are numbered as their values are ordered; 0 is the bucket of zero.
std::int32_t BucketOf(double value) {
  const auto bits = std::bit_cast<std::uint64_t>(std::abs(value));
  const auto number = static_cast<std::int32_t>(bits >> (52 - kFractionBits));
  return value < 0 ? -number : number;
}

// The middle of a bucket.
double ValueOfBucket(std::int32_t bucket) {
  if (bucket == 0) return 0;
  const auto bits = static_cast<std::uint64_t>(std::abs(bucket)) << (52 - kFractionBits);
  const auto next = bits + (std::uint64_t{1} << (52 - kFractionBits));
  const double low = std::bit_cast<double>(bits);
  const double middle = low + (std::bit_cast<double>(next) - low) / 2;
  return bucket < 0 ? -middle : middle;
}

constexpr std::int32_t kMaxBucket = 0x7ff << kFractionBits;

}  // namespace

void DistinctCounter::Add(std::uint64_t hash) {
  if (!registers_.empty()) return Register(hash);
  hashes_.push_back(hash);
  if (hashes_.size() >= std::max<std::size_t>(2 * sorted_, 64)) Compact();
}

void DistinctCounter::Register(std::uint64_t hash) {
  const std::size_t index = hash >> (64 - kBits);
  const auto rank = static_cast<std::uint8_t>(
      std::countl_zero(hash << kBits | (std::uint64_t{1} << (kBits - 1))) + 1);
  registers_[index] = std::max(registers_[index], rank);
}

void DistinctCounter::Compact() {
  std::sort(hashes_.begin() + static_cast<std::ptrdiff_t>(sorted_), hashes_.end());
  std::inplace_merge(hashes_.begin(), hashes_.begin() + static_cast<std::ptrdiff_t>(sorted_),
                     hashes_.end());
  hashes_.erase(std::unique(hashes_.begin(), hashes_.end()), hashes_.end());
  sorted_ = hashes_.size();
  if (sorted_ <= kExact) return;
  registers_.resize(std::size_t{1} << kBits);
  for (const std::uint64_t hash : hashes_) Register(hash);
  hashes_ = {};
  sorted_ = 0;
}

void DistinctCounter::Merge(const DistinctCounter& other) {
  if (other.registers_.empty()) {
    for (const std::uint64_t hash : other.hashes_) Add(hash);
    return;
  }
  if (registers_.empty()) {
    std::vector<std::uint64_t> hashes = std::move(hashes_);
    hashes_ = {};
    sorted_ = 0;
    registers_ = other.registers_;
    for (const std::uint64_t hash : hashes) Register(hash);
    return;
  }
  for (std::size_t i = 0; i < registers_.size(); ++i) {
    registers_[i] = std::max(registers_[i], other.registers_[i]);
  }
}

std::uint64_t DistinctCounter::Count() const {
  if (registers_.empty()) {
    DistinctCounter sorted = *this;
    sorted.Compact();
    return sorted.registers_.empty() ? sorted.hashes_.size() : sorted.Count();
  }
  const auto size = static_cast<double>(registers_.size());
  double sum = 0;
  double zeros = 0;
  for (const std::uint8_t rank : registers_) {
    sum += std::ldexp(1.0, -rank);
    zeros += rank == 0 ? 1 : 0;
  }
  const double estimate = 0.7213 / (1 + 1.079 / size) * size * size / sum;
  const bool is_small = estimate <= 2.5 * size && zeros > 0;
  return static_cast<std::uint64_t>(
      std::llround(is_small ? size * std::log(size / zeros) : estimate));
}

void DistinctCounter::Encode(Bytes* out) const {
  if (!registers_.empty()) {
    PutVarint(out, kExact + 1);
    out->append(registers_.begin(), registers_.end());
    return;
  }
  DistinctCounter sorted = *this;
  sorted.Compact();
  if (!sorted.registers_.empty()) return sorted.Encode(out);
  PutVarint(out, sorted.hashes_.size());
  for (const std::uint64_t hash : sorted.hashes_) PutFixed(out, hash);
}

void DistinctCounter::Decode(Decoder* decoder) {
  const std::uint64_t size = decoder->Varint();
  if (size > kExact) {
    const ByteSpan registers = decoder->Take(std::size_t{1} << kBits);
    registers_.assign(registers.begin(), registers.end());
    return;
  }
  for (std::uint64_t i = 0; i < size && !decoder->failed(); ++i) {
    hashes_.push_back(decoder->Fixed<std::uint64_t>());
  }
  sorted_ = std::is_sorted(hashes_.begin(), hashes_.end()) ? hashes_.size() : 0;
}

void Quantiles::Add(double value) {
  ++count_;
  if (buckets_.empty()) {
    values_.push_back(value);
    if (values_.size() > kExact) Spill();
    return;
  }
  AddToBucket(BucketOf(value), 1);
}

void Quantiles::Spill() {
  const std::vector<double> values = std::move(values_);
  values_ = {};
  const auto [least, most] = std::minmax_element(values.begin(), values.end());
  first_ = BucketOf(*least);
  buckets_.resize(static_cast<std::size_t>(BucketOf(*most) - first_) + 1);
  for (const double value : values) AddToBucket(BucketOf(value), 1);
}

void Quantiles::AddToBucket(std::int32_t bucket, std::uint64_t count) {
  if (bucket < first_) {
    buckets_.insert(buckets_.begin(), static_cast<std::size_t>(first_ - bucket), 0);
    first_ = bucket;
  }
  const auto at = static_cast<std::size_t>(bucket - first_);
  if (at >= buckets_.size()) buckets_.resize(at + 1);
  buckets_[at] += count;
}

void Quantiles::Merge(const Quantiles& other) {
  if (other.buckets_.empty()) {
    for (const double value : other.values_) Add(value);
    return;
  }
  if (buckets_.empty()) {
    Quantiles merged = other;
    for (const double value : values_) merged.Add(value);
    *this = std::move(merged);
    return;
  }
  count_ += other.count_;
  for (std::size_t i = 0; i < other.buckets_.size(); ++i) {
    if (other.buckets_[i] == 0) continue;
    AddToBucket(other.first_ + static_cast<std::int32_t>(i), other.buckets_[i]);
  }
}

double Quantiles::At(double fraction) const {
  const double rank = std::clamp(fraction, 0.0, 1.0) * static_cast<double>(count_ - 1);
  const auto below = static_cast<std::uint64_t>(rank);
  if (buckets_.empty()) {
    std::vector<double> sorted = values_;
    std::sort(sorted.begin(), sorted.end());
    const double low = sorted[below];
    const double high = sorted[std::min<std::size_t>(below + 1, sorted.size() - 1)];
    return low + (high - low) * (rank - static_cast<double>(below));
  }
  std::uint64_t seen = 0;
  std::size_t at = 0;
  while (at + 1 < buckets_.size() && (seen += buckets_[at]) <= below) ++at;
  return ValueOfBucket(first_ + static_cast<std::int32_t>(at));
}

void Quantiles::Encode(Bytes* out) const {
  PutVarint(out, count_);
  if (buckets_.empty()) {
    for (const double value : values_) PutFixed(out, std::bit_cast<std::uint64_t>(value));
    return;
  }
  std::size_t filled = 0;
  for (const std::uint64_t count : buckets_) filled += count != 0 ? 1 : 0;
  PutVarint(out, filled);
  std::int32_t last = -kMaxBucket;
  for (std::size_t i = 0; i < buckets_.size(); ++i) {
    if (buckets_[i] == 0) continue;
    const std::int32_t bucket = first_ + static_cast<std::int32_t>(i);
    PutVarint(out, static_cast<std::uint64_t>(bucket - last));
    PutVarint(out, buckets_[i]);
    last = bucket;
  }
}

void Quantiles::Decode(Decoder* decoder) {
  const std::uint64_t count = decoder->Varint();
  if (count <= kExact) {
    for (std::uint64_t i = 0; i < count && !decoder->failed(); ++i) {
      const auto value = std::bit_cast<double>(decoder->Fixed<std::uint64_t>());
      if (std::isfinite(value)) values_.push_back(value);
    }
    count_ = values_.size();
    return;
  }
  std::int64_t bucket = -kMaxBucket;
  const std::uint64_t filled = decoder->Varint();
  for (std::uint64_t i = 0; i < filled && !decoder->failed(); ++i) {
    const std::uint64_t step = decoder->Varint();
    const std::uint64_t here = decoder->Varint();
    if (step > 2 * kMaxBucket || (bucket += static_cast<std::int64_t>(step)) > kMaxBucket) {
      (void)decoder->Take(decoder->remaining() + 1);  // fails
      return;
    }
    if (buckets_.empty()) first_ = static_cast<std::int32_t>(bucket);
    AddToBucket(static_cast<std::int32_t>(bucket), here);
    count_ += here;
  }
  if (count_ != count) (void)decoder->Take(decoder->remaining() + 1);
}

}  // namespace carillon::sql
