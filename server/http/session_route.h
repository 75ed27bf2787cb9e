#pragma once

#include <cstddef>

#include "server/http/router.h"

// /v1/session: a browser logs in and out (server/access/session.h). A login and a logout change the
// cluster state, so they fail with UNAVAILABLE if no majority of the voters responds within 5 s.
namespace carillon {

inline constexpr std::size_t kMaxLoginBodyBytes = std::size_t{8} << 10;

// GET: the caller, however it has logged in, and its permissions.
void HandleSession(const RouteContext& context, HttpRequest request, Reply reply);
// POST: checks the password as that of a Basic login, begins a session, and writes the result to
// the audit log.
void HandleLogin(const RouteContext& context, HttpRequest request, Reply reply);
// DELETE: ends the caller's session. It removes the cookie even if the session cannot be ended.
void HandleLogout(const RouteContext& context, HttpRequest request, Reply reply);

}  // namespace carillon
