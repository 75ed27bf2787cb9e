#include "server/members/damage_survey.h"

#include <algorithm>

namespace carillon {
namespace {

// Damage may end, and other damage may bring the counts back to the same values.
constexpr auto kTrustCountsFor = std::chrono::seconds(30);

}  // namespace

DamageSurvey::DamageSurvey(const Store* store)
    : store_(store), surveys_([this] { return Make(); }, std::chrono::seconds(1)) {}

DamageSurvey::Counts DamageSurvey::CountsNow() const {
  const StoreStats stats = store_->stats();
  return {stats.records_quarantined, stats.segments_missing, stats.records_repaired};
}

std::shared_ptr<const DamageSurvey::Survey> DamageSurvey::Last() {
  const std::lock_guard lock(mutex_);
  return last_;
}

DamageFacts DamageSurvey::Poll() {
  const Counts counts = CountsNow();
  const auto [quarantined, missing, repaired] = counts;
  if (quarantined == 0 && missing == 0) {
    const std::lock_guard lock(mutex_);
    last_.reset();
    return {};
  }
  const Instant now = SystemClock().Now();
  const std::shared_ptr<const Survey> last = Last();
  const bool is_current = last != nullptr && last->counts == counts;
  if (is_current && last->facts.buckets.empty() && now - last->made_at < kTrustCountsFor) return {};
  surveys_.Newest();  // records also expire, and are deleted
  DamageFacts facts = last == nullptr ? DamageFacts() : last->facts;
  facts.is_unexamined = last == nullptr || quarantined > std::get<0>(last->counts) ||
                        missing > std::get<1>(last->counts);
  facts.has_lasted = is_current && now - last->unchanged_since >= kTimeToRepair;
  return facts;
}

std::shared_ptr<const DamageSurvey::Survey> DamageSurvey::Make() {
  const auto survey = std::make_shared<Survey>();
  survey->counts = CountsNow();
  const std::shared_ptr<const Survey> last = Last();
  const bool is_unchanged = last != nullptr && last->counts == survey->counts;
  survey->made_at = SystemClock().Now();
  survey->unchanged_since = is_unchanged ? last->unchanged_since : survey->made_at;
  for (std::uint32_t p = 0; p < 1U << store_->partition_bits(); ++p) {
    const PartitionId partition(static_cast<std::uint16_t>(p));
    for (const SyncEntry& entry : store_->DamagedEntries(partition)) {
      DamageFacts::OfBucket& damage = survey->facts.buckets[entry.bucket];
      const Epoch epoch = entry.info.key.epoch;
      damage.seconds.first = damage.records++ == 0 ? epoch : std::min(damage.seconds.first, epoch);
      damage.seconds.limit = std::max(damage.seconds.limit, Epoch(epoch.value() + 1));
    }
  }
  const std::lock_guard lock(mutex_);
  last_ = survey;
  return survey;
}

}  // namespace carillon
