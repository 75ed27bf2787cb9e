#include "server/http/buckets_route.h"

#include <fmt/ranges.h>

#include "base/text/json_writer.h"
#include "ring/changes/user_change.h"
#include "server/http/bucket_json.h"
#include "server/http/problem_json.h"
#include "server/http/query_string.h"
#include "server/http/route_admin.h"

namespace carillon {
namespace {

// The bucket's JSON has the member "warnings" only if there are some.
HttpResponse BucketResponse(const Answer& answer, int http_status,
                            std::vector<std::string> warnings) {
  if (!answer.status.ok()) return Problem(answer.status);
  const auto& bucket = std::get<BucketAnswer>(answer.value);
  std::string json = BucketJson(bucket.name, bucket.properties);
  if (!warnings.empty()) {
    for (std::string& warning : warnings) warning = JsonString(warning);
    json.insert(json.size() - 1, fmt::format(R"(,"warnings":[{}])", fmt::join(warnings, ",")));
  }
  HttpResponse response = TextResponse(kJsonType, json + "\n");
  response.status = http_status;
  return response;
}

// The caller's name and generation, and the buckets of which it is an admin.
std::string CallerMembers(const AccessGate& gate, const Caller& caller, const ClusterState& state) {
  // A node that is cut off refuses changes for a while, but the caller has the permission.
  const auto has = [&](Need need, const std::string& bucket) {
    const Status status = gate.CheckNeed(caller, need, bucket);
    return status.ok() || status.code() == StatusCode::kUnavailable;
  };
  std::vector<std::string> names;
  if (has(Need::kAdminAll, {})) {
    names.push_back(JsonString("*"));
  } else {
    for (const auto& bucket : state.buckets) {
      if (has(Need::kAdmin, bucket.first)) names.push_back(JsonString(bucket.first));
    }
  }
  const std::uint64_t generation = GenerationOfUser(state, caller.name).value();
  return fmt::format(R"("user":{},"admin":[{}]{})",
                     caller.name.empty() ? "null" : JsonString(caller.name), fmt::join(names, ","),
                     generation == 0 ? "" : fmt::format(R"(,"user_generation":{})", generation));
}

}  // namespace

void HandleListBuckets(const RouteContext& context, HttpRequest request, Reply reply) {
  std::string out = R"({"buckets":[)";
  const SharedState shared = context.core->node()->state();
  const ClusterState& state = *shared;
  for (const auto& [name, properties] : state.buckets) {
    if (!context.core->gate()->MaySee(*request.visit.caller, name)) continue;
    if (out.back() == '}') out.push_back(',');
    out.append(BucketJson(name, properties));
  }
  out += "]," + CallerMembers(*context.core->gate(), *request.visit.caller, state) + "}\n";
  reply(TextResponse(kJsonType, std::move(out)));
}

void HandleGetBucket(const RouteContext& context, HttpRequest request, Reply reply) {
  const SharedState shared = context.core->node()->state();
  const ClusterState& state = *shared;
  const BucketProperties* bucket = state.FindBucket(request.parameter);
  if (bucket == nullptr) return reply(Problem(NotFound("no bucket '{}'", request.parameter)));
  reply(TextResponse(kJsonType, BucketJson(request.parameter, *bucket) + "\n"));
}

void HandlePutBucket(const RouteContext& context, HttpRequest request, Reply reply) {
  if (const Status name = CheckName("bucket", request.parameter); !name.ok()) {
    return reply(Problem(name));
  }
  std::string unit_warning;
  const auto change = ParseBucketJson(request.body, &unit_warning);
  if (!change.ok()) return reply(Problem(change.status()));
  const auto respond = [=](int status, const Answer& answer, std::vector<std::string> warnings) {
    if (!unit_warning.empty()) warnings.push_back(unit_warning);
    reply(BucketResponse(answer, status, std::move(warnings)));
  };
  const NodeAdmin admin = AdminOf(context, request);
  const auto set = [=, name = request.parameter] {
    admin.SetBucket(name, *change, std::bind_front(respond, 200));
  };
  if (admin.node->state()->FindBucket(request.parameter) != nullptr) return set();
  admin.CreateBucket(request.parameter, *change, [=](const Answer& answer) {
    // Somebody else may create it first: then it is changed.
    if (answer.status.code() == StatusCode::kAlreadyExists) return set();
    respond(201, answer, {});
  });
}

void HandleDeleteBucket(const RouteContext& context, HttpRequest request, Reply reply) {
  const auto query = QueryString::Parse(request.query, {"finish"});
  if (!query.ok()) return reply(Problem(query.status()));
  const auto finish = query->Flag("finish");
  if (!finish.ok()) return reply(Problem(finish.status()));
  const NodeAdmin admin = AdminOf(context, request);
  const NodeAdmin::Done done = ReplyWithVersion(std::move(reply));
  if (*finish) return admin.RemoveClosedBucket(request.parameter, done);
  admin.CloseBucket(request.parameter, done);
}

}  // namespace carillon
