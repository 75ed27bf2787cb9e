#include "server/http/node_route.h"

#include "server/http/problem_json.h"
#include "server/members/member_reports.h"

namespace carillon {

void HandleMetrics(const RouteContext& context, HttpRequest /*request*/, Reply reply) {
  reply(
      TextResponse("text/plain; version=0.0.4; charset=utf-8", context.core->metrics()->Render()));
}

void HandleLive(const RouteContext& context, HttpRequest request, Reply reply) {
  if (!request.query_id.empty() && !context.running->Contains(request.query_id)) {
    return reply(Problem(410, NotFound("this node runs no query with that id")));
  }
  reply(TextResponse("text/plain; charset=utf-8", "alive\n"));
}

void HandleReady(const RouteContext& context, HttpRequest request, Reply reply) {
  const Caller& caller = *request.visit.caller;
  const bool may_know = context.core->gate()->CheckNeed(caller, Need::kLogin, {}).ok();
  const bool sees_problems = context.members != nullptr &&
                             context.core->gate()->CheckNeed(caller, Need::kReadAll, {}).ok();
  auto answer = [may_know, members = sees_problems ? context.members : nullptr,
                 reply = std::move(reply)](const Status& ready) {
    if (!ready.ok()) {
      return reply(Problem(may_know ? ready : Unavailable("not ready; log in to see the reason")));
    }
    const std::string problems = members == nullptr ? "" : ProblemLines(members->KnownProblems());
    reply(TextResponse("text/plain; charset=utf-8", "ready\n" + problems));
  };
  const Status ready = context.core->Readiness();
  if (!ready.ok() || context.members == nullptr) return answer(ready);
  context.members->AskIsUsed(std::move(answer));
}

}  // namespace carillon
