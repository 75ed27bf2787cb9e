#pragma once

#include <cstdint>
#include <memory>
#include <tuple>

#include "ring/report/member_problems.h"
#include "server/members/cached_value.h"
#include "storage/store.h"

namespace carillon {

// Finds out which chunks and manifest entries the damage in a store has hit. The store's count of
// quarantined records cannot show that, because a quarantined range may hold many records, or
// none that is still needed.
//
// Threads: any. The index is scanned on a thread of its own, and only while there is damage.
class DamageSurvey {
 public:
  // The time that the node gets to repair damaged records before the damage is reported as lasting
  // (`has_lasted`). By then it has asked the other replicas for the data three times.
  static constexpr Duration kTimeToRepair = std::chrono::minutes(3);

  // `store` outlives Stop.
  explicit DamageSurvey(const Store* store);

  // Returns the result of the last scan for damaged data, without waiting. Starts another scan in
  // the background if that result may be outdated.
  DamageFacts Poll();
  void Stop() { surveys_.Stop(); }

 private:
  // The store's counts of quarantined records, missing segments, and repaired records.
  using Counts = std::tuple<std::uint64_t, std::uint64_t, std::uint64_t>;
  struct Survey {
    Counts counts;
    Instant made_at;
    Instant unchanged_since;
    DamageFacts facts;
  };

  Counts CountsNow() const;
  std::shared_ptr<const Survey> Last();
  std::shared_ptr<const Survey> Make();

  const Store* const store_;
  std::mutex mutex_;
  std::shared_ptr<const Survey> last_;
  CachedValue<Survey> surveys_;
};

}  // namespace carillon
