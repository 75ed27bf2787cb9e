#pragma once

#include <string>

#include "server/access/access_gate.h"
#include "server/http/http_message.h"
#include "server/http/request_guard.h"
#include "server/http/router.h"

namespace carillon {

// The bucket that a request names, as an object for AccessGate (caller.h).
std::string ObjectOf(const RouteMatch& match);

// Identifies the caller of an HTTP request, and checks the caller's permission for the route
// (AccessGate::Enter). An error says why the request is refused.
StatusOr<Visit> EnterByHttp(AccessGate* gate, const RouteMatch& match, const RequestSource& source);

// Wraps `reply`. The wrapper first writes the result of an audited request to the audit log. It
// also ends a streamed body when the caller loses the permission to read it.
Reply Watched(const AccessGate* gate, Visit visit, Reply reply);

}  // namespace carillon
