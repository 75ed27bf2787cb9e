#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/chunk/dictionary_cache.h"
#include "base/process/budget.h"
#include "base/time/clock.h"
#include "server/http/checked_frames.h"
#include "server/http/http_message.h"
#include "server/http/running_queries.h"
#include "server/shell/server_core.h"

namespace carillon {

class CatalogService;
class FollowService;
class IngestService;
class LoopPoster;
class MemberReports;
class QueryService;

// What every route may use. All of it outlives the requests.
struct RouteContext {
  ServerCore* core = nullptr;
  const Clock* clock = nullptr;
  std::shared_ptr<Budget> streams = {};    // the number of bodies that are streamed
  std::shared_ptr<Budget> followers = {};  // of those without an end
  LoopPoster* poster = nullptr;
  DictionaryCache* dictionaries = nullptr;
  IngestService* ingest = nullptr;
  FollowService* follow = nullptr;
  QueryService* queries = nullptr;    // null: none are answered
  MemberReports* members = nullptr;   // null: nobody is asked
  CatalogService* catalog = nullptr;  // null: there are no definitions
  std::shared_ptr<RunningQueries> running = std::make_shared<RunningQueries>();
  std::shared_ptr<CheckedFrames> checked_frames = std::make_shared<CheckedFrames>();
};

// Answers one request; must not block, and calls `reply` exactly once, now or later.
using RouteHandler = void (*)(const RouteContext& context, HttpRequest request, Reply reply);

// What a request other than GET is for: RequestGuard lets few change the ring.
enum class RouteKind { kChange, kRingChange, kQuestion, kSession };

// Where a request names the bucket that it is about, if it is about one.
enum class RouteObject { kBucketOfQuery, kBucketOfPath, kChunkOfPath };

struct HttpRoute {
  std::string_view method;  // GET also answers HEAD
  std::string_view path;    // ends in '/' and is not "/": one segment more follows, the parameter
  std::string_view name;    // in the metrics, and in the table of rights (access_table.h)
  std::size_t max_body_bytes = 0;  // 0: takes no body
  RouteHandler handler = nullptr;
  RouteKind kind = RouteKind::kChange;
  RouteObject about = RouteObject::kBucketOfQuery;
  std::string_view action = {};     // what follows the parameter in the path: "/replay"
  bool has_long_parameter = false;  // the parameter may have several segments
  // Its handler decides about the query string. Any other route refuses one, so that a parameter
  // such as `dry_run` is never ignored.
  bool reads_query = false;
};

struct RouteMatch {
  const HttpRoute* route = nullptr;
  std::string path;
  std::string parameter;
  std::string query;
};

// Finds who answers. Any thread.
class Routes {
 public:
  explicit Routes(std::vector<HttpRoute> routes) : routes_(std::move(routes)) {}

  // `target` is as in the request line: "/v1/events?from=1". Otherwise the response that says why
  // not: 400 for what is no path, 404, or 405 with Allow.
  std::variant<RouteMatch, HttpResponse> Find(std::string_view method,
                                              std::string_view target) const;

 private:
  const std::vector<HttpRoute> routes_;
};

// All routes of a node.
std::vector<HttpRoute> NodeRoutes();

}  // namespace carillon
