#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/status.h"
#include "ring/state/cluster_state.h"
#include "server/access/caller.h"

// The sessions of browsers. A session is a token of its user in the cluster state (user_change.h),
// whose secret has two halves:
//
//   the cookie  Scripts cannot read it. But a browser sends it to every port of the host.
//   the key     The page stores it, and sends it in a header. Only that origin can read it.
//
// Times are seconds since 1970. Pure. Threads: any.
namespace carillon {

// A cookie of a session has a name that begins with this.
inline constexpr std::string_view kSessionCookie = "carillon_session";

struct SessionKey {
  std::string user;
  std::string secret;  // URL-safe base64
  // By these, a node recognizes a session that has not reached it yet. They grant nothing.
  StateVersion version = {};  // of the cluster state that added the session
  std::uint64_t created = 0;
};
std::string ToString(const SessionKey& key);

// The hash under which the cluster state has the session. It covers the user's password and
// permissions, so the session also ends if a node that knows no sessions changes them.
TokenHash HashOfSession(const SessionKey& key, std::string_view cookie, const User& user);

// Authenticates a request by `key`, as ToString has written it, and by its header Cookie. The
// caller has the kind kToken. UNAUTHENTICATED: there is no such session, or it has ended.
// UNAVAILABLE: the session is younger than a minute, and newer than `state`. Cost: a SHA-256 for
// each cookie of a session, at most 16.
StatusOr<Caller> CallerOfSession(const ClusterState& state, std::string_view key,
                                 std::string_view cookies, std::uint64_t now);

}  // namespace carillon
