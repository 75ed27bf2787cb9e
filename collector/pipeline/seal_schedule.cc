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
  raising_ = 0;
  raises_.clear();
  for (auto& [name, bucket] : buckets_) {
    bucket.state = State::kDue;
    bucket.is_inherited = true;
    bucket.is_raising = false;
    bucket.raised = {};
  }
}

std::vector<SealToSend> SealSchedule::Tick(const BucketSeals& sealed, bool is_beat, Instant now) {
  std::vector<SealToSend> seals;
  has_ticked_ = true;
  if (is_beat) PrepareRetries(now);
  Announce(sealed, &seals);
  if (is_beat) QueueRaises(sealed);
  Raise(sealed, &seals);
  const std::string* const carrier = is_beat ? FindCarrier() : nullptr;
  if (carrier == nullptr) return seals;
  // Also when there is nothing new: it says that the collector lives.
  seals.push_back({*carrier, {.writer = number_ | Seal::kOfAllBuckets, .epoch = sealed.OfAll()}});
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
    return bucket.state == State::kFailed && bucket.is_refused && !bucket.is_raising &&
           now - bucket.used_at > kRefusedKept;
  });
  const bool may_be_given_up = now - heard_at_ > kAnnounceAgainAfter;
  for (auto& [name, bucket] : buckets_) {
    if (bucket.state == State::kFailed || (bucket.state == State::kAnnounced && may_be_given_up)) {
      bucket.state = State::kDue;
    }
  }
}

void SealSchedule::Announce(const BucketSeals& sealed, std::vector<SealToSend>* seals) {
  for (auto& [name, bucket] : buckets_) {
    if (bucket.state != State::kDue || announcing_ == kMaxAnnouncements) continue;
    bucket.state = State::kSent;
    ++announcing_;
    is_live_ = true;
    seals->push_back({name, {.writer = number_, .epoch = sealed.Of(name)}});
  }
}

void SealSchedule::QueueRaises(const BucketSeals& sealed) {
  const Epoch usual(sealed.OfAll().value() + kUsualLagSeconds);
  for (auto& [name, bucket] : buckets_) {
    if (bucket.state != State::kAnnounced || bucket.is_raising) continue;
    if (sealed.Of(name) <= std::max(usual, bucket.raised)) continue;
    bucket.is_raising = true;
    raises_.push_back(name);
  }
}

void SealSchedule::Raise(const BucketSeals& sealed, std::vector<SealToSend>* seals) {
  for (; !raises_.empty() && raising_ < kMaxRaises; raises_.pop_front()) {
    const std::string& name = raises_.front();
    ++raising_;
    seals->push_back(
        {.bucket = name, .seal = {.writer = number_, .epoch = sealed.Of(name)}, .is_raise = true});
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
  if (sent.seal.leaves() && !sent.seal.of_all_buckets()) return;
  if (status.ok() && sent.seal.leaves()) {
    std::erase(former_, sent.seal.number());
    if (is_own) is_live_ = false;
  }
  const auto found = buckets_.find(sent.bucket);
  if (!is_own || found == buckets_.end()) return;
  if (status.ok()) heard_at_ = now;
  Bucket& bucket = found->second;
  if (sent.is_raise) {
    --raising_;
    bucket.is_raising = false;
    if (status.ok()) bucket.raised = sent.seal.epoch;
  } else if (!sent.seal.of_all_buckets()) {
    return HandleAnnouncement(status, &bucket);
  } else if (!status.ok()) {
    failed_carrier_ = sent.bucket;
  }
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

std::vector<SealToSend> SealSchedule::Leave(const BucketSeals& sealed,
                                            const std::set<std::string>& uncommitted) {
  std::vector<SealToSend> seals;
  if (!uncommitted.empty()) {
    for (const auto& [name, bucket] : buckets_) {
      if (bucket.is_refused || uncommitted.contains(name)) continue;
      seals.push_back({name, {.writer = number_ | Seal::kLeaves, .epoch = sealed.Of(name)}});
    }
    return seals;
  }
  const std::string* carrier = FindCarrier();
  // An announcement may have arrived although its answer has not.
  for (const auto& [name, bucket] : buckets_) {
    if (carrier == nullptr && !bucket.is_refused) carrier = &name;
  }
  if (carrier == nullptr) return seals;
  for (const std::uint64_t number : Unfinished()) {
    seals.push_back(SignOff(*carrier, number, number == number_ ? sealed.OfAll() : Seal::kNothing));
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
