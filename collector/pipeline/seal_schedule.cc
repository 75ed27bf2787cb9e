#include "collector/pipeline/seal_schedule.h"

#include <algorithm>
#include <utility>

namespace carillon {
namespace {

SealToSend SignOff(const std::string& bucket, std::uint64_t number, Epoch sealed) {
  return {bucket, {.writer = number | Seal::kOfAllBuckets | Seal::kLeaves, .epoch = sealed}};
}

}  // namespace

bool SealSchedule::Use(std::string_view bucket, Instant now) {
  auto found = buckets_.find(bucket);
  if (found == buckets_.end()) {
    found = buckets_.emplace(bucket, Bucket{.is_inherited = !has_ticked_}).first;
    ++new_buckets_;
  }
  found->second.used_at = now;
  return found->second.is_new;
}

void SealSchedule::Renumber(std::uint64_t number) {
  former_ = Unfinished();
  number_ = number;
  is_live_ = false;
  announcing_ = 0;
  for (auto& [name, bucket] : buckets_) {
    bucket.state = State::kDue;
    bucket.is_inherited = true;
  }
}

std::vector<SealToSend> SealSchedule::Tick(Epoch sealed, bool is_beat, Instant now) {
  std::vector<SealToSend> seals;
  has_ticked_ = true;
  if (is_beat) PrepareRetries(now);
  Announce(sealed, &seals);
  const std::string* const carrier = is_beat ? FindCarrier() : nullptr;
  if (carrier == nullptr) return seals;
  // Also when there is nothing new: it says that the collector lives.
  seals.push_back({*carrier, {.writer = number_ | Seal::kOfAllBuckets, .epoch = sealed}});
  const bool has_taken_over = std::ranges::all_of(buckets_, [](const auto& one) {
    const Bucket& bucket = one.second;
    return !bucket.is_inherited || bucket.state == State::kAnnounced || bucket.is_refused;
  });
  if (!has_taken_over) return seals;
  for (const std::uint64_t number : former_) {
    seals.push_back(SignOff(*carrier, number, Seal::kNothing));
  }
  return seals;
}

void SealSchedule::PrepareRetries(Instant now) {
  std::erase_if(buckets_, [now](const auto& one) {
    const Bucket& bucket = one.second;
    return bucket.state == State::kFailed && bucket.is_refused &&
           now - bucket.used_at > kRefusedKept;
  });
  const bool may_be_given_up = now - heard_at_ > kAnnounceAgainAfter;
  for (auto& [name, bucket] : buckets_) {
    if (bucket.state == State::kFailed || (bucket.state == State::kAnnounced && may_be_given_up)) {
      bucket.state = State::kDue;
    }
  }
}

void SealSchedule::Announce(Epoch sealed, std::vector<SealToSend>* seals) {
  for (auto& [name, bucket] : buckets_) {
    if (bucket.state != State::kDue || announcing_ == kMaxAnnouncements) continue;
    bucket.state = State::kSent;
    ++announcing_;
    is_live_ = true;
    seals->push_back({name, {.writer = number_, .epoch = sealed}});
  }
}

const std::string* SealSchedule::FindCarrier() const {
  const std::string* first = nullptr;
  for (const auto& [name, bucket] : buckets_) {
    if (!bucket.carries_beats) continue;
    if (name > failed_carrier_) return &name;
    if (first == nullptr) first = &name;
  }
  return first;
}

void SealSchedule::Handle(const SealToSend& sent, const Status& status, Instant now) {
  const bool is_own = sent.seal.number() == number_;
  if (status.ok() && sent.seal.leaves()) {
    std::erase(former_, sent.seal.number());
    if (is_own) is_live_ = false;
  }
  const auto found = buckets_.find(sent.bucket);
  if (!is_own || found == buckets_.end()) return;
  if (status.ok()) heard_at_ = now;
  Bucket& bucket = found->second;
  if (!sent.seal.of_all_buckets()) return HandleAnnouncement(status, &bucket);
  if (!status.ok()) failed_carrier_ = sent.bucket;
  // The bucket was removed. If it is created again, it needs another announcement.
  if (status.code() == StatusCode::kNotFound && bucket.state == State::kAnnounced) {
    bucket.state = State::kFailed;
  }
}

void SealSchedule::HandleAnnouncement(const Status& status, Bucket* bucket) {
  if (bucket->state != State::kSent) return;
  --announcing_;
  if (std::exchange(bucket->is_new, false)) --new_buckets_;
  bucket->is_refused =
      status.code() == StatusCode::kNotFound || status.code() == StatusCode::kPermissionDenied;
  bucket->state = status.ok() ? State::kAnnounced : State::kFailed;
  bucket->carries_beats = status.ok() || (bucket->carries_beats && !bucket->is_refused);
}

std::vector<SealToSend> SealSchedule::Leave(Epoch sealed) {
  const std::string* carrier = FindCarrier();
  // An announcement may have arrived although its answer has not.
  for (const auto& [name, bucket] : buckets_) {
    if (carrier == nullptr && !bucket.is_refused) carrier = &name;
  }
  std::vector<SealToSend> seals;
  if (carrier == nullptr) return seals;
  for (const std::uint64_t number : Unfinished()) {
    seals.push_back(SignOff(*carrier, number, number == number_ ? sealed : Seal::kNothing));
  }
  return seals;
}

std::vector<std::uint64_t> SealSchedule::Unfinished() const {
  std::vector<std::uint64_t> numbers = former_;
  if (is_live_) numbers.push_back(number_);
  if (numbers.size() > kMaxFormerWriters) numbers.erase(numbers.begin());
  return numbers;
}

}  // namespace carillon
