#include "server/catalog/copy_reports.h"

#include <algorithm>
#include <utility>

#include <google/protobuf/util/json_util.h>

#include "base/model/system_buckets.h"
#include "feed/documents.h"

namespace carillon {
namespace {

constexpr char kCopyReportType[] = "report";
// A node whose clock is slow stores reports under earlier seconds.
constexpr std::uint64_t kCopyLookBackSeconds = 600;
constexpr std::uint64_t kCopyReportOverdueSeconds = 30;  // a service reports every 15 s

ChunkKey CopyKeyOf(const std::string& name) {
  return {.dc = "1", .cell = "copy", .type = kCopyReportType, .subtype = name};
}

v1::Copy WithState(v1::Copy copy, std::uint64_t now) {
  if (IsFromFuture(copy.current_at(), now)) copy.clear_current_at();
  if (IsFromFuture(copy.created_at(), now)) copy.set_created_at(copy.reported_at());
  const bool is_silent = now > copy.reported_at() + copy.max_lag_seconds();
  const std::uint64_t since = copy.current_at() != 0 ? copy.current_at() : copy.created_at();
  const auto lag_at = [since](std::uint64_t time) { return time - std::min(time, since); };
  // Between two reports of a running service, the lag is that of the last one.
  const bool is_overdue = is_silent || now > copy.reported_at() + kCopyReportOverdueSeconds;
  copy.set_lag_seconds(lag_at(is_overdue ? now : copy.reported_at()));
  if (is_silent) {
    copy.set_state("silent");
  } else if (!copy.trouble().empty()) {
    copy.set_state("failing");
  } else if (lag_at(copy.reported_at()) > copy.max_lag_seconds()) {
    copy.set_state("behind");
  } else {
    copy.set_state(copy.current_at() == 0 ? "starting" : "ok");
  }
  return copy;
}

}  // namespace

StatusOr<std::vector<v1::Copy>> CopyReports::Read() {
  const std::optional<BucketProperties> bucket = store_->FindBucket(kCopyStatusBucket);
  if (!bucket || !IsSystemBucket(kCopyStatusBucket, *bucket)) return std::vector<v1::Copy>();
  const std::uint64_t now = store_->NowSeconds();
  EpochRange range = EpochsFrom(0, now + kClockToleranceSeconds + 1);
  {
    const std::lock_guard lock(mutex_);
    // After the clock was set back, the reports from before its error count again.
    const auto is_ahead = [now](const auto& one) {
      return IsFromFuture(one.second.key.epoch.value(), now);
    };
    if (std::erase_if(reports_, is_ahead) > 0 || IsFromFuture(listed_at_, now)) listed_at_ = 0;
    const std::uint64_t last = std::min(listed_at_, now);
    range.first = Epoch(last - std::min(last, kCopyLookBackSeconds));
  }
  std::map<std::string, ChunkInfo> newest;
  const auto keep_newest = [&](SecondsAnswer& page) {
    for (Second& second : page.seconds) {
      for (ChunkInfo& chunk : second.chunks) newest[chunk.key.subtype] = chunk;
    }
    return OkStatus();
  };
  // A report that a partial list lacks is followed by a newer one.
  RETURN_IF_ERROR(ForEachPage(store_, kCopyStatusBucket, range,
                              {.type = kCopyReportType, .takes_partial = true}, keep_newest));
  Status read;
  for (const auto& [name, chunk] : newest) read.Update(ReadNewest(chunk));
  RETURN_IF_ERROR(read);
  {
    const std::lock_guard lock(mutex_);
    listed_at_ = now;
    std::erase_if(reports_, [&](const auto& one) {
      return one.second.key.epoch.value() + kCopyStatusTtlSeconds < now;
    });
  }
  return Known();
}

Status CopyReports::ReadNewest(const ChunkInfo& chunk) {
  const std::string& name = chunk.key.subtype;
  const auto is_new = [&] { return !reports_.contains(name) || reports_[name].key < chunk.key; };
  if (const std::lock_guard lock(mutex_); !is_new()) return OkStatus();
  const StatusOr<StoredDocument> stored = ReadDocument(store_, kCopyStatusBucket, {chunk});
  // The service's next report replaces one that is lost or malformed.
  const StatusCode code = stored.status().code();
  if (code == StatusCode::kNotFound || code == StatusCode::kDataLoss) return OkStatus();
  RETURN_IF_ERROR(stored.status());
  Report report{.key = chunk.key, .copy = {}};
  google::protobuf::util::JsonParseOptions options;
  options.ignore_unknown_fields = true;  // of a later version
  if (!google::protobuf::util::JsonStringToMessage(stored->lines, &report.copy, options).ok()) {
    return OkStatus();
  }
  report.copy.set_name(name);
  if (const std::lock_guard lock(mutex_); is_new()) reports_[name] = std::move(report);
  return OkStatus();
}

std::vector<v1::Copy> CopyReports::Known() const {
  const std::uint64_t now = store_->NowSeconds();
  const std::lock_guard lock(mutex_);
  std::vector<v1::Copy> copies;
  for (const auto& [name, report] : reports_) {
    if (!report.copy.kind().empty()) copies.push_back(WithState(report.copy, now));
  }
  return copies;
}

std::vector<v1::Copy> CopyReports::Owned() const {
  std::vector<v1::Copy> copies = Known();
  if (copies.empty()) return copies;
  const BucketStore::IsOwner is_owner = store_->Ownership();
  std::erase_if(copies, [&](const v1::Copy& copy) {
    return !is_owner(kCopyStatusBucket, CopyKeyOf(copy.name()));
  });
  return copies;
}

Status CopyReports::Store(const v1::Copy& copy) {
  Report report{.key = CopyKeyOf(copy.name()), .copy = copy};
  report.copy.clear_state();
  report.copy.clear_lag_seconds();
  const WallTime now = store_->clock().WallNow();
  report.key.epoch = Epoch(WallSeconds(now));
  report.key.number = static_cast<std::uint64_t>(now.time_since_epoch().count());
  {
    // It must follow the last report, whatever the clock of that report's node was.
    const std::lock_guard lock(mutex_);
    if (const auto last = reports_.find(copy.name()); last != reports_.end()) {
      report.key.epoch = std::max(report.key.epoch, last->second.key.epoch);
      report.key.number = std::max(report.key.number, last->second.key.number + 1);
    }
  }
  std::string line;
  google::protobuf::util::JsonPrintOptions options;
  options.preserve_proto_field_names = true;
  if (!google::protobuf::util::MessageToJsonString(report.copy, &line, options).ok()) {
    return InvalidArgument("the report cannot be written as JSON");
  }
  const Status stored = StoreLine(store_, kCopyStatusBucket, report.key, line + "\n");
  if (stored.code() == StatusCode::kAlreadyExists) {
    return Unavailable(
        "another status report of the replication or backup {} was stored at the same moment",
        copy.name());
  }
  RETURN_IF_ERROR(stored);
  const std::lock_guard lock(mutex_);
  Report& known = reports_[copy.name()];
  if (known.key < report.key) known = std::move(report);
  return OkStatus();
}

Status CopyReports::Renew() {
  for (const v1::Copy& copy : Owned()) {
    {
      const std::lock_guard lock(mutex_);
      if (reports_[copy.name()].key.epoch.value() + kDaySeconds > store_->NowSeconds()) continue;
    }
    RETURN_IF_ERROR(Store(copy));
  }
  return OkStatus();
}

}  // namespace carillon
