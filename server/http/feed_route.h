#pragma once

#include "server/http/router.h"

// GET /v1/hours?bucket&from&to and GET /v1/changes?bucket&cursor: the calls of feed.proto.
namespace carillon {

void HandleListHours(const RouteContext& context, HttpRequest request, Reply reply);
void HandleListChanges(const RouteContext& context, HttpRequest request, Reply reply);

}  // namespace carillon
