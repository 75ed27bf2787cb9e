#pragma once

#include <utility>

#include "server/catalog/node_admin.h"
#include "server/http/problem_json.h"
#include "server/http/router.h"

// Helpers for the HTTP routes that change the ring and the buckets.
namespace carillon {

inline NodeAdmin AdminOf(const RouteContext& context, const HttpRequest& request) {
  return {context.core->node(), context.clock, context.catalog, request.visit.caller};
}

// A callback for a change of the cluster state. It replies {"version":N}, where N is the version of
// the cluster state after the change, or with the error.
inline NodeAdmin::Done ReplyWithVersion(Reply reply) {
  return [reply = std::move(reply)](const Answer& answer) {
    if (!answer.status.ok()) return reply(Problem(answer.status));
    reply(TextResponse(kJsonType, fmt::format("{{\"version\":{}}}\n", answer.version)));
  };
}

}  // namespace carillon
