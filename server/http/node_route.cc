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
  if (const Status ready = context.core->Readiness(); !ready.ok()) {
    const bool may_know = context.core->gate()->CheckNeed(caller, Need::kLogin, {}).ok();
    return reply(Problem(may_know ? ready : Unavailable("not ready; log in to see the reason")));
  }
  std::string text = "ready\n";
  if (context.members != nullptr &&
      context.core->gate()->CheckNeed(caller, Need::kReadAll, {}).ok()) {
    text += ProblemLines(context.members->KnownProblems());
  }
  reply(TextResponse("text/plain; charset=utf-8", std::move(text)));
}

}  // namespace carillon
