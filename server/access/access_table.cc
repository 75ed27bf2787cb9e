#include "server/access/access_table.h"

#include <iterator>
#include <unordered_map>
#include <vector>

#include "proto/calls.h"

namespace carillon {
namespace {

constexpr bool kAudited = true;

constexpr AccessRule kCalls[] = {
    // EventsService, and frames. In `dictionaries` a chunk's key names its bucket (caller.h).
    {"PutSecond", Need::kWrite},
    {"DeleteWriter", Need::kWrite},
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
    {"Follow", Need::kRead},

    {"Query", Need::kReadSome},
    {"TakeBatches", Need::kReadSome},

    // Frames between nodes
    {"ComputeChunks", Need::kMember},
    {"CancelCompute", Need::kMember},
    {"FetchCounts", Need::kMember},
    {"CallHook", Need::kMember},
    {"DescribeMember", Need::kMember},
    {"ShareBatches", Need::kMember},
};

// The routes that proto/calls.h does not name.
constexpr AccessRule kRoutes[] = {
    {"livez", Need::kNothing},
    {"readyz", Need::kNothing},
    {"healthz", Need::kNothing},
    {"index", Need::kLogin},
    // The dashboard's files have the login form, and no data.
    {"web", Need::kNothing},
    // The route checks the password in its body, and audits the result.
    {"login", Need::kNothing},
    {"session", Need::kLogin},
    {"logout", Need::kLogin, kAudited},
    {"levels", Need::kLogin},
    {"events", Need::kRead},
    {"post_events", Need::kWrite},
    {"put_second", Need::kWrite},
    {"delete_writer", Need::kWrite},
    {"take_batches", Need::kReadSome},
    {"seconds", Need::kReadOrWrite},
    {"hours", Need::kRead},
    {"changes", Need::kRead},
    {"manifest", Need::kReadOrWrite},
    {"commit", Need::kWrite},
    {"get_chunk", Need::kRead},
    {"put_chunk", Need::kWrite},
    {"bucket", Need::kReadOrWrite},
    {"query", Need::kReadSome},
    {"cluster", Need::kReadAll},
    {"nodes", Need::kReadAll},
    {"tenants", Need::kAdminAll},
    {"collectors", Need::kReadAll},
    {"ring_transfers", Need::kReadAll},
    {"ring_history", Need::kReadAll},
    {"ring_resume", Need::kAdminAll, kAudited},
    {"anomalies", Need::kReadSome},
};

#define CARILLON_RULES(Name, route, need, kind)            \
  {#Name, Need::need, CallKind::kind != CallKind::kPlain}, \
      {(route), Need::need, CallKind::kind != CallKind::kPlain},

// The rule of a route that does not exist has no name.
// clang-format off
constexpr AccessRule kAdminCalls[] = {
    CARILLON_CLUSTER_CALLS(CARILLON_RULES)
    CARILLON_USER_CALLS(CARILLON_RULES)
    CARILLON_ACCOUNT_CALLS(CARILLON_RULES)
    CARILLON_CATALOG_CALLS(CARILLON_RULES)
    CARILLON_JOB_CALLS(CARILLON_RULES)
};
// clang-format on

#undef CARILLON_RULES

}  // namespace

std::span<const AccessRule> AccessRules() {
  static const auto* const rules = [] {
    auto* all = new std::vector<AccessRule>(std::begin(kCalls), std::end(kCalls));  // for ever
    all->insert(all->end(), std::begin(kRoutes), std::end(kRoutes));
    for (const AccessRule& rule : kAdminCalls) {
      if (!rule.call.empty()) all->push_back(rule);
    }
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
