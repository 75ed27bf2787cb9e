#include <algorithm>
#include <memory>

#include <fmt/ranges.h>

#include "base/chunk/dictionary.h"
#include "base/units.h"
#include "client/range_removal.h"
#include "collector/tenant/tenant_table.h"
#include "feed/hooks/hook.h"
#include "tools/carillon/definitions.h"
#include "tools/carillon/second_list.h"
#include "tools/carillon/stop_signal.h"
#include "tools/carillon/verbs/bucket_verbs.h"

namespace carillon {
namespace {

// Nodes that hear late that a bucket is closed have heard it by then.
constexpr Duration kPause = std::chrono::seconds(1);

bool StoresIn(const Tenant& tenant, const std::string& bucket) {
  const auto names = [&](const auto& place) { return place.bucket == bucket; };
  return tenant.bucket == bucket ||
         std::any_of(tenant.streams.begin(), tenant.streams.end(), names) ||
         std::any_of(tenant.rules.begin(), tenant.rules.end(), names);
}

// Who would miss it.
Status CheckUnused(ClusterAdmin* admin, const std::string& bucket) {
  if (bucket == kDictionaryBucket) {
    return FailedPrecondition("events of other buckets cannot be read without bucket '{}'", bucket);
  }
  if (bucket.starts_with("claims-")) {
    return FailedPrecondition("collectors need bucket '{}' to detect duplicate events", bucket);
  }
  ASSIGN_OR_RETURN(const auto tenants, admin->Tenants());
  std::vector<std::string> users;
  if (!tenants) return OkStatus();
  for (const auto& [name, document] : tenants->section.tenants) {
    const auto tenant = ParseTenant(name, document.text);
    if (tenant.ok() && StoresIn(*tenant, bucket)) users.push_back(name);
  }
  if (users.empty()) return OkStatus();
  return FailedPrecondition("tenants store events in bucket {}: {} (carillon tenant set)", bucket,
                            fmt::join(users, ", "));
}

// Views of its events would say nothing any more, and hooks would wait for ever.
Status CheckUnread(Client* client, const std::string& bucket) {
  ASSIGN_OR_RETURN(const auto views,
                   ReadDefinitions(client, kViewsBucket, kFirstSecond, kViewType));
  std::vector<std::string> readers;
  for (const Definition& one : views) {
    // Not ReadDefinedViews: one that cannot be read may be of this bucket.
    ASSIGN_OR_RETURN(const auto decoded, sql::DecodeView(one.line));
    const DefinedView view{.name = decoded.first, .view = decoded.second, .key = one.key};
    if (view.IsOf(bucket)) readers.push_back("view " + view.name);
  }
  ASSIGN_OR_RETURN(const auto hooks,
                   ReadDefinitions(client, kHooksBucket, kFirstSecond, kHookType));
  for (const Definition& one : hooks) {
    ASSIGN_OR_RETURN(const Hook hook, DecodeHook(one.line));
    if (hook.bucket == bucket || hook.StoreBucket() == bucket) {
      readers.push_back("hook " + hook.name);
    }
  }
  if (readers.empty()) return OkStatus();
  return FailedPrecondition("bucket {} is used by {}: remove that first", bucket,
                            fmt::join(readers, ", "));
}

StatusOr<std::uint64_t> CountStoredEvents(Client* client, const std::string& bucket) {
  std::uint64_t events = 0;
  const auto count = [&](const Second& second) {
    for (const ChunkInfo& chunk : second.chunks) events += chunk.events;
    return OkStatus();
  };
  RETURN_IF_ERROR(ForEachSecond(client, {.bucket = bucket, .range = kAllTime}, count));
  return events;
}

// Until nothing is found any more: what was on its way when the bucket was closed, too.
Status RemoveChunks(Client* client, const std::string& bucket) {
  StopSignal stop;
  for (bool is_first = true;; is_first = false) {
    ASSIGN_OR_RETURN(
        const RemovedSoFar removed,
        RemoveRange(client, {.bucket = bucket, .range = kAllTime}, [](const RemovedSoFar&) {}));
    if (removed.chunks == 0 && !is_first) return OkStatus();
    if (stop.WaitUntil(SystemClock().Now() + kPause)) {
      return Cancelled("bucket {} is closed and partly removed: run the command again", bucket);
    }
  }
}

Outcome RunBucketRemove(Session* session, const std::string& name, bool yes) {
  ASSIGN_OR_RETURN(Client* const client, session->client());
  ASSIGN_OR_RETURN(ClusterAdmin* const admin, session->admin());
  RETURN_IF_ERROR(session->FindBucket(name).status());
  const Status as_view = FindView(client, name).status();
  if (as_view.ok()) return FailedPrecondition("{0} is a view: use carillon view remove {0}", name);
  if (as_view.code() != StatusCode::kNotFound) return as_view;
  // Before the question. RemoveBucket looks again after it.
  RETURN_IF_ERROR(CheckUnused(admin, name));
  RETURN_IF_ERROR(CheckUnread(client, name));
  ASSIGN_OR_RETURN(const std::uint64_t events, CountStoredEvents(client, name));
  const std::string what = fmt::format("bucket {} with {}", name, Counted(events, "event"));
  if (!yes) {
    if (!IsTerminal(0)) {
      return FailedPrecondition("nothing was removed: add --yes to remove {}", what);
    }
    if (!Confirm(fmt::format("Permanently remove {}?", what))) {
      return Cancelled("nothing was removed");
    }
  }
  RETURN_IF_ERROR(RemoveBucket(session, name));
  if (session->json()) {
    return session->out().Write(
        fmt::format("{{\"removed\":\"{}\",\"events\":{}}}\n", name, events));
  }
  return session->out().Write(fmt::format("removed {}\n", what));
}

}  // namespace

Status RemoveBucket(Session* session, const std::string& name) {
  ASSIGN_OR_RETURN(Client* const client, session->client());
  ASSIGN_OR_RETURN(ClusterAdmin* const admin, session->admin());
  RETURN_IF_ERROR(CheckUnused(admin, name));
  RETURN_IF_ERROR(CheckUnread(client, name));
  const Status closed = admin->CloseBucket(name).status();
  if (closed.code() != StatusCode::kAlreadyExists) RETURN_IF_ERROR(closed);
  RETURN_IF_ERROR(RemoveChunks(client, name));
  const Status removed = admin->RemoveClosedBucket(name).status();
  return removed.code() == StatusCode::kNotFound ? OkStatus() : removed;
}

void AddBucketRemove(Command* bucket, Session* session) {
  struct Options {
    std::string name;
    bool yes = false;
  };
  auto options = std::make_shared<Options>();
  Command verb = bucket->AddVerb(
      {"remove", "", "Permanently remove a bucket and its events",
       "Asks for confirmation; scripts need --yes. A new bucket with the same name starts\n"
       "empty. If the command is interrupted, run it again: until then the bucket refuses\n"
       "writes.\n\n"
       "  carillon bucket remove archive"});
  verb.Positional("NAME", &options->name, "the bucket", Names::kBuckets);
  verb.Flag("--yes", &options->yes, "do not ask for confirmation");
  verb.OnRun([=] { return RunBucketRemove(session, options->name, options->yes); });
}

}  // namespace carillon
