#include "tools/carillon/verbs/range_hint.h"

#include "base/model/loss_warning.h"
#include "base/text/units.h"
#include "query/events/expired_range.h"
#include "tools/load/time_text.h"

namespace carillon {

void GiveRangeHint(Session* session, EpochRange range) {
  const std::uint64_t now = Now().value();
  if (range.first.value() > now) {
    PrintError(fmt::format("no events: the range begins at {}, but the current time is {}",
                           FormatTime(range.first), FormatTime(Epoch{now})));
    return;
  }
  const StatusOr<NamedBucket> bucket = session->FindBucket();
  if (!bucket.ok()) return;  // it is only a hint
  const std::uint64_t ttl = bucket->properties.ttl_seconds;
  if (range.limit >= bucket->EdgesOrUnknown(now).ShownFor(1)) return;
  PrintError(fmt::format("no events: the range ends at {}, and bucket {} keeps its events for {}",
                         FormatTime(range.limit), bucket->name,
                         FormatSeconds(static_cast<double>(ttl))));
}

void WarnOfExpiredStart(Session* session, EpochRange range) {
  const std::uint64_t now = Now().value();
  const StatusOr<NamedBucket> bucket = session->FindBucket();
  if (!bucket.ok() || range.limit < bucket->EdgesOrUnknown(now).ShownFor(1)) return;
  const std::string warning = ExpiredRangeWarning(bucket->name, bucket->properties, range, now);
  if (!warning.empty()) PrintWarning(warning);
  WarnOfLosses(*bucket, range);
}

void WarnOfLosses(const NamedBucket& bucket, EpochRange range) {
  const BucketEdges edges = bucket.EdgesOrUnknown(Now().value());
  for (const std::string& loss : LossWarnings(bucket.name, edges, range)) PrintWarning(loss);
}

}  // namespace carillon
