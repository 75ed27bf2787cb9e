#include "server/http/router.h"

#include <algorithm>

#include <fmt/ranges.h>

#include "server/http/batches_route.h"
#include "server/http/buckets_route.h"
#include "server/http/catalog_route.h"
#include "server/http/chunks_route.h"
#include "server/http/cluster_route.h"
#include "server/http/events_route.h"
#include "server/http/feed_route.h"
#include "server/http/levels_route.h"
#include "server/http/members_route.h"
#include "server/http/node_route.h"
#include "server/http/post_route.h"
#include "server/http/problem_json.h"
#include "server/http/query_route.h"
#include "server/http/query_string.h"
#include "server/http/ring_route.h"
#include "server/http/seconds_route.h"
#include "server/http/session_route.h"
#include "server/http/tenants_route.h"
#include "server/http/web_route.h"

namespace carillon {
namespace {

// The segment after `path` when the route has a parameter; nullopt: another path.
std::optional<std::string_view> MatchPath(const HttpRoute& route, std::string_view path) {
  const bool has_parameter = route.path.size() > 1 && route.path.ends_with('/');
  if (!has_parameter) return path == route.path ? std::optional(std::string_view()) : std::nullopt;
  if (!path.ends_with(route.action)) return std::nullopt;
  path.remove_suffix(route.action.size());
  if (!path.starts_with(route.path)) return std::nullopt;
  const std::string_view segment = path.substr(route.path.size());
  if (segment.empty() || (segment.contains('/') && !route.has_long_parameter)) return std::nullopt;
  return segment;
}

// "http://host/path", as a proxy is asked, is the same as "/path".
std::string_view WithoutOrigin(std::string_view target) {
  for (const std::string_view scheme : {"http://", "https://"}) {
    if (!target.starts_with(scheme)) continue;
    const std::size_t slash = target.find('/', scheme.size());
    return slash == std::string_view::npos ? "/" : target.substr(slash);
  }
  return target;
}

// Browsers, probes, and scrapers add parameters of their own to the paths outside the API.
bool ReadsQuery(const HttpRoute& route) {
  constexpr std::string_view kWithParameters[] = {
      "events",    "post_events",   "put_second",  "delete_writer", "seconds",
      "hours",     "changes",       "manifest",    "commit",        "get_chunk",
      "put_chunk", "delete_bucket", "ring_history"};
  return !route.path.starts_with("/v1/") || std::ranges::contains(kWithParameters, route.name);
}

std::vector<HttpRoute> WithOtherRoutes(std::vector<HttpRoute> routes) {
  routes.append_range(WebRoutes());
  for (HttpRoute& route : routes) route.reads_query = ReadsQuery(route);
  for (HttpRoute& route : CatalogRoutes()) {
    route.reads_query = route.name != "anomalies";
    routes.push_back(route);
  }
  return routes;
}

HttpResponse MethodNotAllowed(const std::vector<std::string_view>& allowed,
                              std::string_view method) {
  const std::string list = fmt::format("{}", fmt::join(allowed, ", "));
  HttpResponse response =
      Problem(405, Unimplemented("{} is not allowed for this path; use {}", method, list));
  response.headers.push_back({"Allow", list});
  return response;
}

}  // namespace

std::variant<RouteMatch, HttpResponse> Routes::Find(std::string_view method,
                                                    std::string_view target) const {
  target = WithoutOrigin(target);
  if (!target.starts_with('/')) return Problem(InvalidArgument("'{}' is not a path", target));
  const std::size_t question = std::min(target.find('?'), target.size());
  const std::string_view path = target.substr(0, question);
  const std::string_view wanted = method == "HEAD" ? "GET" : method;
  std::vector<std::string_view> allowed;
  for (const HttpRoute& route : routes_) {
    const auto segment = MatchPath(route, path);
    if (!segment) continue;
    if (route.method != wanted) {
      allowed.push_back(route.method);
      if (route.method == "GET") allowed.push_back("HEAD");
      continue;
    }
    auto parameter = PercentDecode(*segment, false);
    if (!parameter.ok()) return Problem(parameter.status());
    return RouteMatch{.route = &route,
                      .path = std::string(path),
                      .parameter = *std::move(parameter),
                      .query = std::string(target.substr(std::min(question + 1, target.size())))};
  }
  if (!allowed.empty()) return MethodNotAllowed(allowed, method);
  return Problem(NotFound("nothing at '{}'", path));
}

std::vector<HttpRoute> NodeRoutes() {
  std::vector<HttpRoute> routes = {
      {"GET", "/", "index", 0, HandleIndex},
      {"GET", "/v1/events", "events", 0, HandleEvents},
      {"POST", "/v1/events", "post_events", kMaxPostBodyBytes, HandlePostEvents},
      {.method = "PUT",
       .path = "/v1/writers/",
       .name = "put_second",
       .max_body_bytes = kMaxPostBodyBytes,
       .handler = HandlePutSecond,
       .has_long_parameter = true},
      {"DELETE", "/v1/writers/", "delete_writer", 0, HandleDeleteWriter},
      {"POST", "/v1/groups/", "take_batches", kMaxTakeBodyBytes, HandleTakeBatches,
       RouteKind::kChange, RouteObject::kBucketOfPath, "/take"},
      {"GET", "/v1/seconds", "seconds", 0, HandleListSeconds},
      {"GET", "/v1/hours", "hours", 0, HandleListHours},
      {"GET", "/v1/changes", "changes", 0, HandleListChanges},
      {"GET", "/v1/seconds/", "manifest", 0, HandleGetManifest},
      {"POST", "/v1/seconds/", "commit", kMaxCommitBodyBytes, HandleCommit},
      {"GET", "/v1/chunks/", "get_chunk", 0, HandleGetChunk, RouteKind::kChange,
       RouteObject::kChunkOfPath},
      {"PUT", "/v1/chunks/", "put_chunk", kMaxChunkBodyBytes, HandlePutChunk, RouteKind::kChange,
       RouteObject::kChunkOfPath},
      {"GET", "/v1/buckets", "buckets", 0, HandleListBuckets},
      {"GET", "/v1/buckets/", "bucket", 0, HandleGetBucket, RouteKind::kChange,
       RouteObject::kBucketOfPath},
      {"PUT", "/v1/buckets/", "put_bucket", kMaxBucketBodyBytes, HandlePutBucket,
       RouteKind::kChange, RouteObject::kBucketOfPath},
      {"POST", "/v1/query", "query", kMaxQueryBodyBytes, HandleQuery, RouteKind::kQuestion},
      {"POST", "/v1/levels", "levels", kMaxLevelsBodyBytes, HandleLevels, RouteKind::kQuestion},
      {"DELETE", "/v1/buckets/", "delete_bucket", 0, HandleDeleteBucket, RouteKind::kChange,
       RouteObject::kBucketOfPath},
      {"GET", "/v1/cluster", "cluster", 0, HandleCluster},
      {"GET", "/v1/nodes", "nodes", 0, HandleNodes},
      {"GET", "/v1/tenants", "tenants", 0, HandleTenants},
      {"GET", "/v1/collectors", "collectors", 0, HandleCollectors},
      {"GET", "/v1/sizes", "sizes", 0, HandleSizes},
      {"GET", "/v1/activity", "activity", 0, HandleActivity},
      {"GET", "/v1/ring", "ring", 0, HandleRing},
      {"GET", "/v1/ring/transfers", "ring_transfers", 0, HandleRingTransfers},
      {"GET", "/v1/ring/history", "ring_history", 0, HandleRingHistory},
      {"POST", "/v1/ring/stage", "ring_stage", kMaxRingBodyBytes, HandleRingStage,
       RouteKind::kRingChange},
      {"POST", "/v1/ring/clear", "ring_clear", kMaxRingBodyBytes, HandleRingClear,
       RouteKind::kRingChange},
      {"POST", "/v1/ring/plan", "ring_plan", kMaxRingBodyBytes, HandleRingPlan,
       RouteKind::kRingChange},
      {"POST", "/v1/ring/commit", "ring_commit", kMaxRingBodyBytes, HandleRingCommit,
       RouteKind::kRingChange},
      {"POST", "/v1/ring/pause", "ring_pause", kMaxRingBodyBytes, HandleRingPause,
       RouteKind::kRingChange},
      {"POST", "/v1/ring/resume", "ring_resume", kMaxRingBodyBytes, HandleRingResume,
       RouteKind::kRingChange},
      {"POST", "/v1/ring/abort", "ring_abort", kMaxRingBodyBytes, HandleRingAbort,
       RouteKind::kRingChange},
      {"GET", "/v1/session", "session", 0, HandleSession},
      {"POST", "/v1/session", "login", kMaxLoginBodyBytes, HandleLogin, RouteKind::kSession},
      {"DELETE", "/v1/session", "logout", 0, HandleLogout, RouteKind::kSession},
      {"GET", "/metrics", "metrics", 0, HandleMetrics},
      {"GET", "/livez", "livez", 0, HandleLive},
      {"GET", "/readyz", "readyz", 0, HandleReady},
      {"GET", "/healthz", "healthz", 0, HandleReady},
  };
  return WithOtherRoutes(std::move(routes));
}

}  // namespace carillon
