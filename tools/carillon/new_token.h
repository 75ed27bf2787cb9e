#pragma once

#include <string>

#include "base/status.h"
#include "carillon/v1/users.pb.h"
#include "client/admin/admin_calls.h"

namespace carillon {

// From the system. UNAVAILABLE: it has none.
StatusOr<std::string> RandomBytes(std::size_t size);

struct NewToken {
  std::string token;  // shown or written once: the ring keeps its hash
  std::string id;     // for people, and to end it
  StateVersion version;
};
// For `user`, good for `seconds` from now on; 0: forever. INVALID_ARGUMENT: a long note.
StatusOr<NewToken> MakeToken(AdminCalls* admin, const std::string& user, const std::string& note,
                             std::uint64_t seconds);
// `id`: the start of the token's hash, in hexadecimal.
StatusOr<StateVersion> RevokeUserToken(AdminCalls* admin, const std::string& user,
                                       const std::string& id);
// As NewToken::id.
std::string IdOfToken(const v1::Token& token);

}  // namespace carillon
