#include "collector/pipeline/seal_schedule.h"

#include <algorithm>
#include <utility>

namespace carillon {
namespace {

SealToSend LeaveOfAll(const std::string& bucket, const std::string& name, Epoch sealed) {
  return {bucket, SealOf(name, sealed, Seal::kOfAllBuckets | Seal::kLeaves)};
}

}  // namespace

bool SealSchedule::Use(std::string_view bucket, Instant now) {
  auto found = has_one_bucket_ ? buckets_.begin() : buckets_.find(bucket);
  if (found == buckets_.end()) {
    found = buckets_.emplace(bucket, Bucket{.is_inherited = !has_ticked_}).first;
    ++new_buckets_;
    needs_tick_ = true;
  }
  Bucket& used = found->second;
  used.used_at = now;
  used.is_used = !has_one_bucket_;  // such a store takes each beat as an announcement
  if (used.is_used && used.state == State::kAnnounced && now - used.announced_at >= kPause) {
    used.state = State::kDue;
    needs_tick_ = true;
  }
  return used.is_new;
}

std::vector<std::string> SealSchedule::Buckets() const {
  std::vector<std::string> names;
  names.reserve(buckets_.size());
  for (const auto& [name, bucket] : buckets_) names.push_back(name);
  return names;
}

Epoch SealSchedule::SealIn(const std::string& bucket, const BucketSeals& sealed) const {
  return has_one_bucket_ ? sealed.OfAll() : sealed.Of(bucket);
}

void SealSchedule::Rename(std::string name) {
  former_.push_back(std::exchange(name_, std::move(name)));
  if (former_.size() > kMaxFormerWriters) former_.erase(former_.begin());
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
  needs_tick_ = false;
  if (is_beat) PrepareRetries(now);
  Announce(sealed, now, &seals);
  if (is_beat && !has_one_bucket_) QueueRaises(sealed);
  Raise(sealed, &seals);
  const std::string* const carrier = is_beat ? FindCarrier() : nullptr;
  if (carrier == nullptr) return seals;
  // Also when there is nothing new: it says that the collector lives.
  seals.push_back({*carrier, SealOf(name_, sealed.OfAll(), Seal::kOfAllBuckets)});
  const bool has_taken_over = std::ranges::all_of(
      buckets_, [](const auto& one) { return !one.second.is_inherited || one.second.is_refused; });
  if (!has_taken_over) return seals;
  for (const std::string& name : former_) {
    seals.push_back(LeaveOfAll(*carrier, name, Seal::kNothing));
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
    const bool may_be_unknown = may_be_given_up || bucket.is_used;
    if (bucket.state == State::kFailed || (bucket.state == State::kAnnounced && may_be_unknown)) {
      bucket.state = State::kDue;
    }
  }
}

void SealSchedule::Announce(const BucketSeals& sealed, Instant now,
                            std::vector<SealToSend>* seals) {
  for (auto& [name, bucket] : buckets_) {
    if (bucket.state != State::kDue || announcing_ == kMaxAnnouncements) continue;
    bucket.state = State::kSent;
    ++announcing_;
    bucket.is_used = false;
    bucket.announced_at = now;
    seals->push_back({name, SealOf(name_, SealIn(name, sealed))});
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
    seals->push_back({.bucket = name, .seal = SealOf(name_, sealed.Of(name)), .is_raise = true});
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
  const auto is_sender = [&](const std::string& name) {
    return SealOf(name, {}).number() == sent.seal.number();
  };
  if (sent.seal.leaves()) {
    if (status.ok()) std::erase_if(former_, is_sender);
    return;
  }
  const auto found = buckets_.find(sent.bucket);
  if (!is_sender(name_) || found == buckets_.end()) return;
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
  bucket->is_inherited = bucket->is_inherited && !status.ok();
  bucket->state = status.ok() ? State::kAnnounced : State::kFailed;
  bucket->carries_beats = status.ok() || (bucket->carries_beats && !bucket->is_refused);
}

std::vector<SealToSend> SealSchedule::Leave(const BucketSeals& sealed,
                                            const std::set<std::string>& uncommitted) {
  std::vector<SealToSend> seals;
  if (!uncommitted.empty()) {
    for (const auto& [name, bucket] : buckets_) {
      if (has_one_bucket_ || bucket.is_refused || uncommitted.contains(name)) continue;
      seals.push_back({name, SealOf(name_, sealed.Of(name), Seal::kLeaves)});
    }
    return seals;
  }
  const std::string* carrier = FindCarrier();
  // An announcement may have arrived although its answer has not.
  for (const auto& [name, bucket] : buckets_) {
    if (carrier == nullptr && !bucket.is_refused) carrier = &name;
  }
  if (carrier == nullptr) return seals;
  for (const std::string& name : former_) {
    seals.push_back(LeaveOfAll(*carrier, name, Seal::kNothing));
  }
  seals.push_back(LeaveOfAll(*carrier, name_, sealed.OfAll()));
  return seals;
}

}  // namespace carillon
