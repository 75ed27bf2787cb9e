#include "feed/alerts/alert_records.h"

#include <algorithm>

#include "feed/documents.h"

namespace carillon {
namespace {

// Replaces the times that were noted while a clock was ahead with the second of the record.
AlertRecord WithoutFutureTimes(AlertRecord record, std::uint64_t now) {
  const auto set_back = [&](std::uint64_t* time) {
    if (IsFromFuture(*time, now)) *time = record.second;
  };
  const auto set_back_all = [&](AlertInstance* one) {
    for (auto* time : {&one->active_at, &one->fired_at, &one->resolved_at, &one->last_seen_at}) {
      set_back(time);
    }
  };
  set_back(&record.state.evaluated_at);
  if (IsFromFuture(record.state.read_until, now)) record.state.read_until = 0;
  for (AlertInstance& instance : record.state.instances) set_back_all(&instance);
  for (AlertChange& change : record.state.changes) set_back_all(&change.instance);
  return record;
}

}  // namespace

std::uint64_t AlertRecord::NextSecond() const {
  return std::max(second + 1, state.evaluated_at);
}

ChunkKey AlertRecordKey(const Alert& alert, std::uint64_t second) {
  return {Epoch(second), "1", alert.RecordCell(), kAlertStateType, alert.name, 0};
}

std::uint64_t OldestAlertRecord(std::uint64_t now) {
  return now - std::min(now, kAlertStateTtlSeconds - kHourSeconds);
}

StatusOr<std::optional<AlertRecord>> ReadAlertRecord(BucketStore* store, const Alert& alert) {
  constexpr std::uint64_t kClockSkew = 120;
  if (!store->FindBucket(kAlertStateBucket)) {
    return FailedPrecondition("the system bucket '{}' does not exist", kAlertStateBucket);
  }
  const std::uint64_t now = store->NowSeconds();
  const ChunkKey name = AlertRecordKey(alert, 0);
  ASSIGN_OR_RETURN(const std::optional<std::uint64_t> second,
                   FindNewest(store, kAlertStateBucket, name,
                              EpochsFrom(OldestAlertRecord(now), now + kClockSkew)));
  if (!second) return std::optional<AlertRecord>();
  ASSIGN_OR_RETURN(VersionsBySecond versions,
                   ListVersions(store, kAlertStateBucket, name, EpochsFrom(*second, *second + 1)));
  if (versions.empty()) return Unavailable("the state of alert {} is being replaced", alert.name);
  const StatusOr<StoredDocument> stored = ReadDocument(store, kAlertStateBucket, versions[*second]);
  if (stored.status().code() != StatusCode::kDataLoss) RETURN_IF_ERROR(stored.status());
  const std::string line = stored.ok() ? stored->lines.substr(0, stored->lines.find('\n')) : "";
  return std::optional(WithoutFutureTimes(
      {.second = *second, .state = DecodeAlertState(line).value_or(AlertState())}, now));
}

}  // namespace carillon
