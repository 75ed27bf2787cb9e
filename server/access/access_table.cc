#include "server/access/access_table.h"

#include <iterator>
#include <unordered_map>
#include <vector>

namespace carillon {
namespace {

constexpr bool kAudited = true;

constexpr AccessRule kCalls[] = {
    // EventsService, and frames. In `dictionaries` a chunk's key names its bucket (caller.h).
    {"PutChunk", Need::kWrite},
    {"PutChunks", Need::kWriteSome},  // kWrite for each batch
    {"CommitSecond", Need::kWrite},
    {kRemoveChunks, Need::kAdmin, kAudited},
    {"Claim", Need::kWrite},
    {"ListSeconds", Need::kReadOrWrite},
    {"GetChunk", Need::kRead},
    {"GetChunks", Need::kRead},
    {"ReadRange", Need::kRead},

    // FeedService
    {"ListHours", Need::kRead},
    {"ListChanges", Need::kRead},

    {"Query", Need::kReadSome},
    {"TakeBatches", Need::kReadSome},

    // ClusterService
    {"GetClusterState", Need::kLogin},
    {"ListBuckets", Need::kLogin},
    {"CreateBucket", Need::kNewBucket, kAudited},
    {"SetBucket", Need::kAdmin, kAudited},
    {"RemoveBucket", Need::kAdmin, kAudited},
    {"ListTenants", Need::kWriteAll},  // as collectors have it
    {"SetTenant", Need::kAdminAll, kAudited},
    {"RemoveTenant", Need::kAdminAll, kAudited},
    {"CreateKey", Need::kAdminAll, kAudited},
    {"RevokeKey", Need::kAdminAll, kAudited},
    {"GetClusterView", Need::kReadAll},
    {"GetMetrics", Need::kReadSome},
    {"GetActivity", Need::kReadAll},
    {"StageChange", Need::kAdminAll, kAudited},
    {"ReadmitMember", Need::kAdminAll, kAudited},
    {"ClearStaged", Need::kAdminAll, kAudited},
    {"PlanChanges", Need::kAdminAll, kAudited},
    {"CommitPlan", Need::kAdminAll, kAudited},
    {"PauseMoves", Need::kAdminAll, kAudited},
    {"AbortMoves", Need::kAdminAll, kAudited},
    {"FinishUpgrade", Need::kAdminAll, kAudited},
    {"ForceRecover", Need::kAdminAll, kAudited},
    {"RepairNode", Need::kAdminAll, kAudited},

    // UserService
    {"ListUsers", Need::kUsers},
    {"CreateUser", Need::kFirstUser, kAudited},
    {"RemoveUser", Need::kAdminAll, kAudited},
    {"GrantRights", Need::kAdminAll, kAudited},
    {"RevokeRights", Need::kAdminAll, kAudited},
    {"SetPassword", Need::kSelf, kAudited},
    {"CreateToken", Need::kSelf, kAudited},
    {"RevokeToken", Need::kOwner, kAudited},  // a token revokes only itself

    // AccountService
    {"ExportAccounts", Need::kAdminAll, kAudited},
    {"ImportAccounts", Need::kFirstUser, kAudited},

    // Frames between nodes
    {"ComputeChunks", Need::kMember},
    {"CancelCompute", Need::kMember},
    {"DescribeMember", Need::kMember},
    {"ShareBatches", Need::kMember},
    {"HoursChanged", Need::kMember},
};

constexpr AccessRule kRoutes[] = {
    {"livez", Need::kNothing},
    {"readyz", Need::kNothing},
    {"healthz", Need::kNothing},
    {"index", Need::kLogin},
    {"web", Need::kLogin},
    {"events", Need::kRead},
    {"post_events", Need::kWrite},
    {"take_batches", Need::kReadSome},
    {"seconds", Need::kReadOrWrite},
    {"hours", Need::kRead},
    {"changes", Need::kRead},
    {"commit", Need::kWrite},
    {"get_chunk", Need::kRead},
    {"put_chunk", Need::kWrite},
    {"buckets", Need::kLogin},
    {"bucket", Need::kReadOrWrite},
    {"put_bucket", Need::kAdmin, kAudited},
    {"delete_bucket", Need::kAdmin, kAudited},
    {"query", Need::kReadSome},
    {"cluster", Need::kReadAll},
    {"nodes", Need::kReadAll},
    {"tenants", Need::kAdminAll},
    {"collectors", Need::kReadAll},
    {"sizes", Need::kReadAll},
    {"activity", Need::kReadAll},
    {"ring", Need::kReadAll},
    {"ring_transfers", Need::kReadAll},
    {"ring_history", Need::kReadAll},
    {"ring_stage", Need::kAdminAll, kAudited},
    {"ring_clear", Need::kAdminAll, kAudited},
    {"ring_plan", Need::kAdminAll, kAudited},
    {"ring_commit", Need::kAdminAll, kAudited},
    {"ring_pause", Need::kAdminAll, kAudited},
    {"ring_resume", Need::kAdminAll, kAudited},
    {"ring_abort", Need::kAdminAll, kAudited},
    {"metrics", Need::kReadSome},
};

// CatalogService, JobService, and their routes. The catalog checks the rights on the bucket of a
// definition.
constexpr AccessRule kCatalog[] = {
    {"CreateView", Need::kAdminSome, kAudited},
    {"ListViews", Need::kLogin},
    {"GetView", Need::kReadSome},
    {"RemoveView", Need::kAdminSome, kAudited},
    {"CreateHook", Need::kNewHook, kAudited},
    {"ListHooks", Need::kLogin},
    {"GetHook", Need::kReadSome},
    {"ReplayHook", Need::kAdminSome, kAudited},
    {"RemoveHook", Need::kAdminSome, kAudited},
    {"CreateGroup", Need::kAdminSome, kAudited},
    {"ListGroups", Need::kLogin},
    {"GetGroup", Need::kReadSome},
    {"ResetGroup", Need::kAdminSome, kAudited},
    {"RemoveGroup", Need::kAdminSome, kAudited},
    {"OpenExport", Need::kReadSome, kAudited},
    {"StartDeletion", Need::kAdmin, kAudited},
    {"StartBucketRemoval", Need::kAdmin, kAudited},
    {"ListJobs", Need::kLogin},
    {"GetJob", Need::kLogin},
    {"ListDictionaries", Need::kLogin},
    {"ReplaceDictionaries", Need::kAdmin, kAudited},
    {"RemoveDictionaries", Need::kAdmin, kAudited},
    {"ReportCopy", Need::kReadSome},
    {"ListCopies", Need::kLogin},
    {"RemoveCopy", Need::kAdminSome, kAudited},
    {"GetBucketRemoval", Need::kRead},

    {"start_deletion", Need::kAdmin, kAudited},
    {"start_bucket_removal", Need::kAdmin, kAudited},
    {"jobs", Need::kLogin},
    {"job", Need::kLogin},
    {"views", Need::kLogin},
    {"view", Need::kReadSome},
    {"put_view", Need::kAdminSome, kAudited},
    {"delete_view", Need::kAdminSome, kAudited},
    {"hooks", Need::kLogin},
    {"hook", Need::kReadSome},
    {"put_hook", Need::kNewHook, kAudited},
    {"replay_hook", Need::kAdminSome, kAudited},
    {"delete_hook", Need::kAdminSome, kAudited},
    {"groups", Need::kLogin},
    {"group", Need::kReadSome},
    {"put_group", Need::kAdminSome, kAudited},
    {"reset_group", Need::kAdminSome, kAudited},
    {"delete_group", Need::kAdminSome, kAudited},
    {"dictionaries", Need::kLogin},
    {"replace_dictionaries", Need::kAdmin, kAudited},
    {"remove_dictionaries", Need::kAdmin, kAudited},
    {"copies", Need::kLogin},
    {"delete_copy", Need::kAdminSome, kAudited},
};

// Alerts and saved items, likewise.
constexpr AccessRule kAlertsAndSavedItems[] = {
    {"CreateAlert", Need::kAdminSome, kAudited},
    {"ListAlerts", Need::kLogin},
    {"GetAlert", Need::kReadSome},
    {"TestAlert", Need::kReadSome},
    {"RemoveAlert", Need::kAdminSome, kAudited},
    {"SaveItem", Need::kReadSome, kAudited},
    {"ListSavedItems", Need::kLogin},
    {"GetSavedItem", Need::kReadSome},
    {"RemoveSavedItem", Need::kReadSome, kAudited},

    {"put_alert", Need::kAdminSome, kAudited},
    {"alerts", Need::kLogin},
    {"alert", Need::kReadSome},
    {"test_alert", Need::kReadSome},
    {"delete_alert", Need::kAdminSome, kAudited},
    {"put_saved_item", Need::kReadSome, kAudited},
    {"saved_items", Need::kLogin},
    {"saved_item", Need::kReadSome},
    {"delete_saved_item", Need::kReadSome, kAudited},
    {"anomalies", Need::kReadSome},
};

}  // namespace

std::span<const AccessRule> AccessRules() {
  static const auto* const rules = [] {
    auto* all = new std::vector<AccessRule>(std::begin(kCalls), std::end(kCalls));  // for ever
    all->insert(all->end(), std::begin(kRoutes), std::end(kRoutes));
    all->insert(all->end(), std::begin(kCatalog), std::end(kCatalog));
    all->insert(all->end(), std::begin(kAlertsAndSavedItems), std::end(kAlertsAndSavedItems));
    return all;
  }();
  return *rules;
}

const AccessRule* FindAccessRule(std::string_view call) {
  static const auto* const by_call = [] {
    auto* rules = new std::unordered_map<std::string_view, const AccessRule*>();  // lives for ever
    for (const AccessRule& rule : AccessRules()) rules->emplace(rule.call, &rule);
    return rules;
  }();
  const auto found = by_call->find(call);
  return found == by_call->end() ? nullptr : found->second;
}

}  // namespace carillon
