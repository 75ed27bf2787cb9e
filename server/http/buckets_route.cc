#include "server/http/buckets_route.h"

#include <fmt/ranges.h>

#include "base/text/json_writer.h"
#include "ring/changes/bucket_change.h"
#include "server/catalog/bucket_checks.h"
#include "server/catalog/views.h"
#include "server/http/bucket_json.h"
#include "server/http/problem_json.h"
#include "server/http/query_string.h"

namespace carillon {
namespace {

HttpResponse BucketResponse(const Answer& answer, int http_status) {
  if (!answer.status.ok()) return Problem(answer.status);
  const auto& bucket = std::get<BucketAnswer>(answer.value);
  HttpResponse response =
      TextResponse(kJsonType, BucketJson(bucket.name, bucket.properties) + "\n");
  response.status = http_status;
  return response;
}

// The bucket's JSON gets the member "warnings" if views suffer from its new ttl.
void ReplyWithWarnings(CatalogService* catalog, const CallerRef& caller, const BucketAnswer& bucket,
                       Reply reply) {
  const auto json = std::make_shared<std::string>(BucketJson(bucket.name, bucket.properties));
  const auto add_warnings = [json, name = bucket.name](const CatalogCall& call) {
    std::vector<std::string> warnings = ViewWarningsOf(call, name);
    if (warnings.empty()) return OkStatus();
    for (std::string& warning : warnings) warning = JsonString(warning);
    json->insert(json->size() - 1, fmt::format(R"(,"warnings":[{}])", fmt::join(warnings, ",")));
    return OkStatus();
  };
  catalog->Run(caller, add_warnings, [json, reply = std::move(reply)](const Status&) {
    reply(TextResponse(kJsonType, *json + "\n"));
  });
}

struct BucketPut {
  NodeLoop* node = nullptr;
  CatalogService* catalog = nullptr;
  CallerRef caller;
  std::string name;
  BucketChange change;
  Reply reply;
};

void SetBucket(const BucketPut& put) {
  const auto answered = [put](const Answer& answer) {
    const bool may_warn = answer.status.ok() && put.catalog != nullptr &&
                          IsTooShortForViews(put.change.ttl_seconds.value_or(0));
    if (!may_warn) return put.reply(BucketResponse(answer, 200));
    ReplyWithWarnings(put.catalog, put.caller, std::get<BucketAnswer>(answer.value), put.reply);
  };
  IfBucketMayChange(
      put.catalog, put.caller, put.name, put.change, [put, answered](const Status& may) {
        if (!may.ok()) return put.reply(Problem(may));
        const RequestId id = put.node->NewRequest();
        put.node->Ask(
            id,
            SetBucketInput{.request = id, .name = put.name, .change = put.change, .deadline = {}},
            answered);
      });
}

// Somebody else may create it first: then it is changed.
void CreateBucket(const BucketPut& put) {
  const RequestId id = put.node->NewRequest();
  put.node->Ask(
      id,
      CreateBucketInput{.request = id, .name = put.name, .properties = put.change, .deadline = {}},
      [put](const Answer& answer) {
        if (answer.status.code() == StatusCode::kAlreadyExists) return SetBucket(put);
        put.reply(BucketResponse(answer, 201));
      });
}

HttpResponse StateVersionResponse(const Status& status, StateVersion version) {
  if (!status.ok()) return Problem(status);
  return TextResponse(kJsonType, fmt::format("{{\"version\":{}}}\n", version));
}

void CloseBucket(NodeLoop* node, const std::string& name, Reply reply) {
  const auto change = [name](const ClusterState& state) { return WithBucketClosed(state, name); };
  const RequestId id = node->NewRequest();
  node->Ask(id, RingChangeInput{.request = id, .expected = {}, .change = change, .deadline = {}},
            [reply = std::move(reply)](const Answer& answer) {
              reply(StateVersionResponse(answer.status, answer.version));
            });
}

}  // namespace

void HandleListBuckets(const RouteContext& context, HttpRequest request, Reply reply) {
  const auto query = QueryString::Parse(request.query, {});
  if (!query.ok()) return reply(Problem(query.status()));
  std::string out = R"({"buckets":[)";
  const SharedState shared = context.core->node()->state();
  const ClusterState& state = *shared;
  for (const auto& [name, properties] : state.buckets) {
    if (!context.core->gate()->MaySee(*request.visit.caller, name)) continue;
    if (out.back() == '}') out.push_back(',');
    out.append(BucketJson(name, properties));
  }
  out.append("]}\n");
  reply(TextResponse(kJsonType, std::move(out)));
}

void HandleGetBucket(const RouteContext& context, HttpRequest request, Reply reply) {
  const auto query = QueryString::Parse(request.query, {});
  if (!query.ok()) return reply(Problem(query.status()));
  const SharedState shared = context.core->node()->state();
  const ClusterState& state = *shared;
  const BucketProperties* bucket = state.FindBucket(request.parameter);
  if (bucket == nullptr) return reply(Problem(NotFound("no bucket '{}'", request.parameter)));
  reply(TextResponse(kJsonType, BucketJson(request.parameter, *bucket) + "\n"));
}

void HandlePutBucket(const RouteContext& context, HttpRequest request, Reply reply) {
  const auto query = QueryString::Parse(request.query, {});
  if (!query.ok()) return reply(Problem(query.status()));
  if (const Status name = CheckName("bucket", request.parameter); !name.ok()) {
    return reply(Problem(name));
  }
  const auto change = ParseBucketJson(request.body);
  if (!change.ok()) return reply(Problem(change.status()));
  const BucketPut put{.node = context.core->node(),
                      .catalog = context.catalog,
                      .caller = request.visit.caller,
                      .name = request.parameter,
                      .change = *change,
                      .reply = std::move(reply)};
  if (put.node->state()->FindBucket(put.name) != nullptr) return SetBucket(put);
  CreateBucket(put);
}

void HandleDeleteBucket(const RouteContext& context, HttpRequest request, Reply reply) {
  const auto query = QueryString::Parse(request.query, {"finish"});
  if (!query.ok()) return reply(Problem(query.status()));
  const auto finish = query->Flag("finish");
  if (!finish.ok()) return reply(Problem(finish.status()));
  NodeLoop* const node = context.core->node();
  if (*finish) {
    return FinishBucketRemoval(context.catalog, request.visit.caller, request.parameter,
                               [node, reply = std::move(reply)](const Status& status) {
                                 reply(StateVersionResponse(status, node->state()->version));
                               });
  }
  IfBucketIsUnused(context.catalog, request.visit.caller, request.parameter, ViewRemoval::kNo,
                   [node, name = request.parameter, reply = std::move(reply)](const Status& may) {
                     if (!may.ok()) return reply(Problem(may));
                     CloseBucket(node, name, reply);
                   });
}

}  // namespace carillon
