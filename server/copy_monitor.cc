#include "server/copy_monitor.h"

#include <utility>

#include "base/model/problem_table.h"
#include "base/model/system_buckets.h"
#include "base/text/units.h"
#include "ring/report/problem.h"
#include "server/catalog/copy_reports.h"
#include "server/shell/metrics.h"
#include "server/shell/server_core.h"

namespace carillon {
namespace {

constexpr Duration kCheckCopiesEvery = std::chrono::seconds(2);

void AddProblemsOfCopy(const v1::Copy& copy, ClusterProblems* problems) {
  const bool is_backup = copy.kind() == kBackupKind;
  const std::string subject =
      is_backup ? fmt::format("the backup to {}", copy.peer())
                : fmt::format("the replication of dc {} from {}", copy.dc(), copy.peer());
  const std::string next = is_backup ? fmt::format("carillon backup status {}", copy.peer())
                                     : "carillon replicate status";
  const auto add = [&](const ProblemKind& kind, const std::string& predicate) {
    problems->push_back(
        {.kind = kind, .text = fmt::format("{} {}", subject, predicate), .next = next});
    if (!copy.bucket().empty()) problems->back().buckets = {copy.bucket()};
  };
  const std::string lag = FormatSeconds(static_cast<double>(copy.lag_seconds()));
  if (copy.state() == "silent") {
    add(KnownKind("copy_silent"), fmt::format("is not running, and is {} behind", lag));
  } else if (copy.state() == "failing") {
    add(KnownKind("copy_failing"), fmt::format("fails: {}", copy.trouble()));
  } else if (copy.state() == "behind") {
    add(KnownKind("copy_behind"), fmt::format("is {} behind", lag));
  }
  if (copy.conflicts() != 0) {
    add(KnownKind("copy_conflicts"),
        fmt::format("found {} with different content at the source and the target, such as {}",
                    Counted(copy.conflicts(), "key"), copy.first_conflict()));
  }
  if (const int count = copy.replication().deletions_to_repeat_size(); count != 0) {
    add(KnownKind("copy_deletions"),
        fmt::format("cannot apply {} of older events",
                    Counted(static_cast<std::uint64_t>(count), "deletion")));
  }
}

void AddCopyMetric(Metrics* metrics, const std::shared_ptr<CopyReports>& reports,
                   const std::string& name, const std::string& help,
                   std::uint64_t (v1::Copy::*field)() const) {
  metrics->AddSamples(name, help, [reports, field] {
    std::vector<Metrics::Sample> samples;
    for (const v1::Copy& copy : reports->Known()) {
      samples.push_back({.labels = {{"copy", copy.name()}, {"kind", copy.kind()}},
                         .value = static_cast<double>((copy.*field)())});
    }
    return samples;
  });
}

}  // namespace

CopyMonitor::CopyMonitor(ServerCore* core, const Runtime& runtime,
                         std::shared_ptr<CopyReports> reports)
    : store_(runtime.store),
      reports_(std::move(reports)),
      watch_(runtime, kCopyStatusBucket),
      tasks_(runtime.scheduler) {
  // Every node shows the problems of all, so one node contributes those of a copy.
  core->AddProblemSource([reports = reports_](const std::string& /*node*/) {
    ClusterProblems problems;
    for (const v1::Copy& copy : reports->Owned()) AddProblemsOfCopy(copy, &problems);
    return problems;
  });
  Metrics* const metrics = core->metrics();
  AddCopyMetric(metrics, reports_, "copy_lag_seconds",
                "How far a replication or a backup is behind its source.", &v1::Copy::lag_seconds);
  AddCopyMetric(metrics, reports_, "copy_pending_comparisons",
                "Hours that a replication or a backup has still to compare.",
                &v1::Copy::pending_hours);
  AddCopyMetric(metrics, reports_, "copy_copied_bytes",
                "Bytes of the values that a replication or a backup has copied since it started.",
                &v1::Copy::copied_bytes);
  AddCopyMetric(metrics, reports_, "copy_conflicts",
                "Keys that the target of a replication or a backup has with other bytes.",
                &v1::Copy::conflicts);
}

void CopyMonitor::Start() {
  tasks_.Add({.name = "reports of copies", .first_pause = kCheckCopiesEvery, .step = [this] {
                return Step();
              }});
}

Duration CopyMonitor::Step() {
  if (!HasSystemBucket(*store_, kCopyStatusBucket)) return kCheckCopiesEvery;
  // A cluster that cannot list has problems of its own. The next step tries again.
  (void)watch_.ReadIfChanged([this] {
    RETURN_IF_ERROR(reports_->Read().status());
    return reports_->Renew();
  });
  return kCheckCopiesEvery;
}

}  // namespace carillon
