#include "server/catalog/derived_data.h"

#include <algorithm>
#include <ranges>
#include <set>
#include <utility>

#include "feed/groups/group.h"
#include "feed/hooks/hook_results.h"
#include "ring/changes/bucket_change.h"
#include "server/catalog/groups.h"
#include "server/catalog/hooks.h"
#include "server/catalog/views.h"
#include "server/query/views/view_erasure.h"

namespace carillon {
namespace {

StatusOr<std::vector<Definition>> FollowersOf(BucketStore* store, const DefinitionKind& kind,
                                              const std::string& bucket) {
  ASSIGN_OR_RETURN(const Definitions all, ReadDefinitions(store, kind));
  return std::ranges::to<std::vector>(
      std::views::values(all.by_name) |
      std::views::filter([&](const Definition& one) { return one.bucket == bucket; }));
}

// A view that is being removed has no bucket, or soon nothing in it.
StatusOr<std::vector<ViewErasure>> ErasuresOf(BucketStore* store, const DeletionRequest& request) {
  ASSIGN_OR_RETURN(const auto views, FollowersOf(store, kViewKind, request.bucket));
  std::vector<ViewErasure> erasures;
  for (const Definition& one : views) {
    ASSIGN_OR_RETURN(const auto decoded, sql::DecodeView(one.line));
    const std::optional<BucketProperties> own = store->FindBucket(one.name);
    if (!own || IsClosed(*own)) continue;
    const MaintainedView view{.name = one.name, .sql = decoded.second.sql, .bucket = one.bucket};
    erasures.emplace_back(store, view, request);
  }
  return erasures;
}

}  // namespace

Status ForgetViewHours(BucketStore* store, const DeletionRequest& request,
                       const std::vector<Second>& seconds) {
  if (seconds.empty()) return OkStatus();
  ASSIGN_OR_RETURN(auto views, ErasuresOf(store, request));
  for (ViewErasure& view : views) RETURN_IF_ERROR(view.ForgetHours(seconds));
  return OkStatus();
}

Status RemoveHookResults(BucketStore* store, const DeletionRequest& request,
                         const EpochRange& range) {
  ASSIGN_OR_RETURN(const auto hooks, FollowersOf(store, kHookKind, request.bucket));
  for (const Definition& one : hooks) {
    ASSIGN_OR_RETURN(const Hook hook, DecodeHook(one.line));
    RETURN_IF_ERROR(RemoveOutdatedHookResults(store, hook, range));
  }
  return OkStatus();
}

Status CheckViewsInReach(BucketStore* store, const DeletionRequest& request,
                         const SearchChunks& search, const std::function<bool()>& is_stopping) {
  ASSIGN_OR_RETURN(const auto views, ErasuresOf(store, request));
  for (const ViewErasure& view : views) RETURN_IF_ERROR(view.CheckReach(search, is_stopping));
  return OkStatus();
}

Status EraseFromViews(BucketStore* store, const DeletionRequest& request) {
  ASSIGN_OR_RETURN(auto views, ErasuresOf(store, request));
  for (ViewErasure& view : views) {
    ASSIGN_OR_RETURN(const std::set<ViewPiece> days, view.StoredDays());
    for (const ViewPiece& day : days) {
      RETURN_IF_ERROR(view.RemoveOutdated(day));
      RETURN_IF_ERROR(view.DropSelected(day));
    }
  }
  return OkStatus();
}

StatusOr<std::vector<ExportStatus>> ExportsOf(CatalogHost* host, const std::string& bucket) {
  ASSIGN_OR_RETURN(const auto groups, FollowersOf(host->store(), kGroupKind, bucket));
  std::vector<ExportStatus> exports;
  std::vector<std::string> names;
  for (const Definition& one : groups) {
    Group group = DecodeGroup(one.line).value_or(Group());
    if (!group.files) continue;
    exports.push_back({.group = std::move(group)});
    names.push_back(one.name);
  }
  if (names.empty()) return exports;
  const std::vector<StatusOr<v1::GroupStatus>> statuses = host->GroupStatuses(names);
  // A deletion itself makes a member give up the batch that it is writing.
  constexpr std::uint64_t kPassingSeconds = 10;
  const auto keeps_failing = [now = host->store()->NowSeconds()](const v1::GroupMember& member) {
    return !member.trouble().empty() && member.trouble_since() + kPassingSeconds <= now;
  };
  for (const auto& [one, status] : std::views::zip(exports, statuses)) {
    if (!status.ok()) return Unavailable("export {}: {}", one.group.name, Message(status.status()));
    one.is_running = status->members_size() > 0;
    one.is_failing =
        !status->trouble().empty() || std::ranges::any_of(status->members(), keeps_failing);
  }
  return exports;
}

}  // namespace carillon
