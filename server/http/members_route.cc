#include "server/http/members_route.h"

#include <utility>

#include "base/text/json_writer.h"
#include "server/access/request_trace.h"
#include "server/http/problem_json.h"
#include "server/members/member_reports.h"
#include "server/query/counts/count_keeper.h"

namespace carillon {
namespace {

using Reports = MemberReports::Reports;

// What a route does before it asks all members.
Status PrepareToAsk(const RouteContext& context, const HttpRequest& request) {
  if (context.members == nullptr)
    return Unimplemented("this node cannot ask the other nodes for their status");
  if (request.visit.trace != nullptr) request.visit.trace->SetOpenEnded();
  return OkStatus();
}

// Asks all members, and answers what `write` makes of their reports.
void AnswerFromAll(const RouteContext& context, const HttpRequest& request,
                   std::string_view subject,
                   std::function<HttpResponse(const ClusterState&, const Reports&)> write,
                   Reply reply) {
  if (const Status ready = PrepareToAsk(context, request); !ready.ok())
    return reply(Problem(ready));
  const SharedState state = context.core->node()->state();
  context.members->AskAll(state, subject,
                          [state, write = std::move(write), reply = std::move(reply)](
                              const Reports& reports) { reply(write(*state, reports)); });
}

HttpResponse ArrayResponse(const ClusterState& state, const Reports& reports) {
  return TextResponse(kJsonType, ArrayOf(state, reports));
}

HttpResponse TransfersResponse(const ClusterState& state, const Reports& reports) {
  std::vector<MemberTransfers> members = TransfersOf(state, reports);
  const TransfersLeft left = LeftOf(state, members);
  std::vector<MemberPulls> pulls;
  for (MemberTransfers& member : members) pulls.push_back(std::move(member.pulls));
  return TextResponse(kJsonType, TransfersJson(state, pulls, left));
}

HttpResponse SizesResponse(const BucketSizes& sizes) {
  JsonWriter json;
  json.BeginObject();
  for (const auto& [bucket, size] : sizes.buckets) {
    json.Key(bucket).BeginObject().Field("events", size.events);
    json.Field("raw_bytes", size.raw_bytes).Field("value_bytes", size.value_bytes).Key("first");
    size.first ? json.Number(size.first->value()) : json.Null();
    json.EndObject();
  }
  HttpResponse response = TextResponse(kJsonType, json.EndObject().Take() + "\n");
  if (sizes.partial) response.headers.emplace_back("X-Carillon-Partial", "true");
  return response;
}

}  // namespace

void HandleNodes(const RouteContext& context, HttpRequest request, Reply reply) {
  AnswerFromAll(context, request, MemberReports::kNode, ArrayResponse, std::move(reply));
}

void HandleActivity(const RouteContext& context, HttpRequest request, Reply reply) {
  AnswerFromAll(context, request, MemberReports::kActivity, ArrayResponse, std::move(reply));
}

void HandleRingTransfers(const RouteContext& context, HttpRequest request, Reply reply) {
  AnswerFromAll(context, request, MemberReports::kTransfers, TransfersResponse, std::move(reply));
}

void HandleSizes(const RouteContext& context, HttpRequest request, Reply reply) {
  if (context.queries == nullptr) {
    return reply(Problem(Unimplemented("sizes are not available on this node")));
  }
  if (request.visit.trace != nullptr) request.visit.trace->SetOpenEnded();
  context.queries->counts()->AskSizes(
      [reply = std::move(reply)](const BucketSizes& sizes) { reply(SizesResponse(sizes)); });
}

void HandleCollectors(const RouteContext& context, HttpRequest request, Reply reply) {
  if (const Status ready = PrepareToAsk(context, request); !ready.ok())
    return reply(Problem(ready));
  context.members->MergeCollectors([members = context.members, reply = std::move(reply)] {
    reply(TextResponse(kJsonType, members->collectors()->Json(SystemClock().Now()) + "\n"));
  });
}

}  // namespace carillon
