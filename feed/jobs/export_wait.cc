#include "feed/jobs/export_wait.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "feed/documents.h"
#include "feed/groups/unshown_seconds.h"

namespace carillon {
namespace {

constexpr Duration kExportPollPause = std::chrono::milliseconds(200);
constexpr std::size_t kMaxPolledWindows = 64;

// The records of the group's windows that overlap `range`.
StatusOr<VersionsBySecond> ListWindowRecords(BucketStore* store, const Group& group,
                                             const EpochRange& range) {
  if (range.first >= range.limit) return VersionsBySecond();
  const EpochRange starts{.first = Epoch(group.WindowOf(range.first.value())),
                          .limit = range.limit};
  // Unlike ListVersions, this refuses a partial list, which may have an outdated record.
  ASSIGN_OR_RETURN(
      const std::vector<ChunkInfo> chunks,
      ListChunks(store, kGroupsBucket, starts, {.type = kGroupWindowType, .subtype = group.name}));
  VersionsBySecond records;
  for (const ChunkInfo& chunk : chunks) {
    if (chunk.key.cell == group.RecordCell()) records[chunk.key.epoch.value()].push_back(chunk);
  }
  return records;
}

}  // namespace

StatusOr<bool> IsAwaited(BucketStore* store, const ExportStatus& status,
                         const DeletionRequest& request) {
  const Group& group = status.group;
  if (!status.is_running || group.since == Group::kNever) return false;
  const Epoch followed(group.WindowOf(group.since));
  ASSIGN_OR_RETURN(
      const VersionsBySecond earlier,
      ListWindowRecords(store, group,
                        {request.range.first, std::min(request.range.limit, followed)}));
  return earlier.empty();
}

ExportWait::ExportWait(JobHost* host, DeletionRequest request)
    : host_(host), store_(host->store()), request_(std::move(request)) {}

void ExportWait::NoteRunning() {
  const StatusOr<std::vector<ExportStatus>> exports = host_->ExportsOf(request_.bucket);
  if (!exports.ok()) return;  // Step asks again; the events must not wait for an export
  for (const ExportStatus& one : *exports) {
    if (one.is_running) were_running_.insert(one.group.name);
  }
}

StatusOr<ExportWait::Windows> ExportWait::FindWindows(const Group& group) {
  if (!removed_) {
    std::vector<ChunkKey> removed;
    RETURN_IF_ERROR(
        ForEachPage(store_, request_.bucket, request_.range, {}, [&](const SecondsAnswer& page) {
          removed.append_range(page.removed);
          return OkStatus();
        }));
    removed_ = std::move(removed);
  }
  Windows windows;
  for (const ChunkKey& key : *removed_) {
    if (key.epoch.value() < group.since) continue;
    windows[group.WindowOf(key.epoch.value())].removed.push_back(key);
  }
  const EpochSet unshown =
      UnshownSecondsOf(store_->Edges(request_.bucket), Epoch(store_->NowSeconds()));
  for (const EpochRange& gap : unshown.ranges()) {
    const EpochRange range{std::max({gap.first, request_.range.first, Epoch(group.since)}),
                           std::min(gap.limit, request_.range.limit)};
    ASSIGN_OR_RETURN(const VersionsBySecond records, ListWindowRecords(store_, group, range));
    for (const std::uint64_t start : std::views::keys(records)) {
      windows[start].check = Check::kNeeded;
    }
  }
  return windows;
}

bool ExportWait::IsDone(const Group& group, const GroupWindow& record, Window* window) const {
  // The group never learns of a removal that has expired since.
  const Epoch shown = store_->Edges(request_.bucket).shown;
  std::erase_if(window->removed, [&](const ChunkKey& key) { return key.epoch < shown; });
  if (record.HasAnyOf(window->removed)) return false;
  if (record.batches().empty()) return true;
  if (window->check != Check::kNeedless) {
    return window->check == Check::kRequested && !record.HasOpen(group);
  }
  // The manifest file has no events, but readers need it for the new files.
  const bool is_report_due = record.IsReportDue(group);
  return std::ranges::none_of(record.batches(), [&](const GroupBatch& batch) {
    return batch.revision > 0 && (!batch.done || is_report_due);
  });
}

// A window without a record has no files, and those that come are read after the deletion.
StatusOr<bool> ExportWait::Poll(const Group& group, Windows* windows) {
  const auto starts = std::ranges::to<std::vector>(std::views::keys(*windows) |
                                                   std::views::take(kMaxPolledWindows));
  ASSIGN_OR_RETURN(const VersionsBySecond records,
                   ListWindowRecords(store_, group, EpochsFrom(starts.front(), starts.back() + 1)));
  const std::size_t before = windows->size();
  std::map<std::string, Window*> checks;  // by the id that requests one
  for (const std::uint64_t start : starts) {
    GroupWindow record(start);
    if (const auto versions = records.find(start); versions != records.end()) {
      const auto stored = ReadDocument(store_, kGroupsBucket, versions->second);
      if (stored.status().code() == StatusCode::kAborted) continue;  // replaced since the list
      RETURN_IF_ERROR(stored.status());
      ASSIGN_OR_RETURN(record, GroupWindow::Decode(stored->lines));
    }
    Window& window = windows->at(start);
    if (IsDone(group, record, &window)) {
      windows->erase(start);
    } else if (window.check != Check::kNeedless) {
      // An open window refuses this, but the group's next node learns of the window so.
      const BatchId id{
          .generation = group.generation, .window = start, .revision = BatchId::kNextRevision};
      checks[ToString(id)] = &window;
    }
  }
  if (checks.empty()) return windows->size() < before;
  const auto refused =
      host_->ReturnBatches(group.name, std::ranges::to<std::vector>(std::views::keys(checks)));
  if (!refused.ok()) return Unavailable("export {}: {}", group.name, Message(refused.status()));
  for (const auto& [id, window] : checks) {
    if (!refused->contains(id)) window->check = Check::kRequested;
  }
  return windows->size() < before;
}

StatusOr<bool> ExportWait::Step() {
  waits_for_.clear();
  ASSIGN_OR_RETURN(const std::vector<ExportStatus> exports, host_->ExportsOf(request_.bucket));
  bool has_progress = false;
  for (const auto& [group, is_running, is_failing] : exports) {
    if (is_running) were_running_.insert(group.name);
    if (!were_running_.contains(group.name) || group.since == Group::kNever) continue;
    const std::pair key(group.name, group.generation);
    if (!left_.contains(key)) {
      ASSIGN_OR_RETURN(Windows found, FindWindows(group));
      left_[key] = std::move(found);
    }
    Windows& windows = left_[key];
    if (windows.empty()) continue;
    ASSIGN_OR_RETURN(const bool has_advanced, Poll(group, &windows));
    if (windows.empty()) continue;
    if (!has_advanced && !is_running) {
      return Unavailable(
          "export {0} has stopped before it rewrote its files: start it, or run carillon group "
          "remove {0} and carillon erase {1}",
          group.name, group.purpose);
    }
    if (!has_advanced && is_failing) {
      return Unavailable("export {0} cannot rewrite its files: see carillon group status {0}",
                         group.name);
    }
    has_progress = has_progress || has_advanced;
    if (waits_for_.empty()) waits_for_ = fmt::format("export {} to rewrite its files", group.name);
  }
  if (!waits_for_.empty() && !has_progress) host_->Pause(kExportPollPause);
  return waits_for_.empty();
}

}  // namespace carillon
