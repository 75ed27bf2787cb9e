#include "server/http/ring_route.h"

#include "base/random.h"
#include "ring/changes/change_plan.h"
#include "ring/changes/staged_order.h"
#include "ring/changes/staging.h"
#include "ring/report/plan_json.h"
#include "ring/report/ring_json.h"
#include "server/access/request_trace.h"
#include "server/http/json_reader.h"
#include "server/http/problem_json.h"
#include "server/http/query_string.h"
#include "server/http/route_admin.h"
#include "server/members/member_reports.h"

namespace carillon {
namespace {

constexpr std::uint64_t kUsualHistory = 20;
constexpr std::uint64_t kMaxHistory = 1000;

Status CheckEmpty(ByteSpan body) {
  if (body.empty()) return OkStatus();
  return ForEachMember(body, [](std::string_view name, simdjson::dom::element /*value*/) {
    return InvalidArgument("unknown field '{}'", name);
  });
}

void ChangePlainly(const RouteContext& context, const HttpRequest& request, StateChange change,
                   Reply reply) {
  if (const Status status = CheckEmpty(request.body); !status.ok()) return reply(Problem(status));
  AdminOf(context, request).Change(std::move(change), ReplyWithVersion(std::move(reply)));
}

StatusOr<bool> ParsePlanOrder(ByteSpan body) {
  bool accept_loss = false;
  if (body.empty()) return accept_loss;
  RETURN_IF_ERROR(ForEachMember(body, [&](std::string_view name, simdjson::dom::element value) {
    if (name != "accept_loss")
      return InvalidArgument("unknown field '{}': expected accept_loss", name);
    ASSIGN_OR_RETURN(accept_loss, JsonFlag(name, value));
    return OkStatus();
  }));
  return accept_loss;
}

}  // namespace

StatusOr<StageRequest> ParseStageRequest(ByteSpan body) {
  StageRequest order;
  RETURN_IF_ERROR(ForEachMember(body, [&](std::string_view name, simdjson::dom::element value) {
    if (name == "verb") {
      ASSIGN_OR_RETURN(order.verb, JsonText(name, value));
      return OkStatus();
    }
    simdjson::dom::array words;
    if (name != "words") return InvalidArgument("unknown field '{}': expected verb or words", name);
    if (value.get(words) != simdjson::SUCCESS) return InvalidArgument("words must be an array");
    for (const simdjson::dom::element word : words) {
      ASSIGN_OR_RETURN(const std::string_view text, JsonText("a word", word));
      order.words.emplace_back(text);
    }
    return OkStatus();
  }));
  if (order.verb.empty()) return InvalidArgument("verb is missing");
  return order;
}

StatusOr<std::string> ParseCommitOrder(ByteSpan body) {
  std::string plan;
  RETURN_IF_ERROR(ForEachMember(body, [&](std::string_view name, simdjson::dom::element value) {
    if (name != "plan") return InvalidArgument("unknown field '{}': expected plan", name);
    ASSIGN_OR_RETURN(plan, JsonText(name, value));
    return OkStatus();
  }));
  // Whoever commits has seen a plan, and says which.
  if (plan.empty()) return InvalidArgument("plan is missing: give the ID of the plan to commit");
  return plan;
}

void HandleRing(const RouteContext& context, HttpRequest request, Reply reply) {
  const ClusterView view = AdminOf(context, request).View();
  const auto answer = [view, reply = std::move(reply)](const ClusterProblems& problems) {
    reply(TextResponse(kJsonType, StatusJson({.view = view, .problems = problems})));
  };
  if (context.members == nullptr) return answer(ProblemsOf(view, context.core->OwnProblems()));
  if (request.visit.trace != nullptr) request.visit.trace->SetOpenEnded();
  context.members->AskProblems(std::nullopt, answer);
}

void HandleRingHistory(const RouteContext& context, HttpRequest request, Reply reply) {
  const auto query = QueryString::Parse(request.query, {"count"});
  if (!query.ok()) return reply(Problem(query.status()));
  const auto text = query->Find("count");
  const auto count = text ? ParseDecimal("count", *text, kMaxHistory) : kUsualHistory;
  if (!count.ok()) return reply(Problem(count.status()));
  reply(TextResponse(kJsonType, HistoryJson(AdminOf(context, request).View(*count))));
}

void HandleRingStage(const RouteContext& context, HttpRequest request, Reply reply) {
  auto order = ParseStageRequest(request.body);
  if (!order.ok()) return reply(Problem(order.status()));
  const auto parse = [order = *std::move(order)](const ClusterState& state) {
    return ParseChange(state, order.verb, order.words);
  };
  AdminOf(context, request).Stage(parse, ReplyWithVersion(std::move(reply)));
}

void HandleRingClear(const RouteContext& context, HttpRequest request, Reply reply) {
  ChangePlainly(context, request, WithStagedCleared, std::move(reply));
}

void HandleRingPlan(const RouteContext& context, HttpRequest request, Reply reply) {
  const auto accept_loss = ParsePlanOrder(request.body);
  if (!accept_loss.ok()) return reply(Problem(accept_loss.status()));
  const Uuid id = RandomUuid();
  AdminOf(context, request).Plan(id, *accept_loss, [=](const Answer& answer) {
    if (!answer.status.ok()) return reply(Problem(answer.status));
    const auto& ring = std::get<RingAnswer>(answer.value);
    reply(TextResponse(kJsonType, PlanJson({.id = ToString(id),
                                            .members = MembersWhenCommitted(*ring.state),
                                            .plan = *ring.plan})));
  });
}

void HandleRingCommit(const RouteContext& context, HttpRequest request, Reply reply) {
  auto plan = ParseCommitOrder(request.body);
  if (!plan.ok()) return reply(Problem(plan.status()));
  const auto commit = [=](const ClusterState& state) { return WithPlanNamed(state, *plan); };
  AdminOf(context, request).Change(commit, ReplyWithVersion(std::move(reply)));
}

void HandleRingPause(const RouteContext& context, HttpRequest request, Reply reply) {
  ChangePlainly(
      context, request, [](const ClusterState& state) { return WithPaused(state, true); },
      std::move(reply));
}

void HandleRingResume(const RouteContext& context, HttpRequest request, Reply reply) {
  ChangePlainly(
      context, request, [](const ClusterState& state) { return WithPaused(state, false); },
      std::move(reply));
}

void HandleRingAbort(const RouteContext& context, HttpRequest request, Reply reply) {
  ChangePlainly(context, request, WithAborted, std::move(reply));
}

}  // namespace carillon
