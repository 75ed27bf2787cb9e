#pragma once

#include <string>

#include "base/status.h"
#include "carillon/v1/users.pb.h"
#include "client/admin/admin_calls.h"

namespace carillon {

// Cryptographically secure random bytes. UNAVAILABLE: the generator cannot be initialized.
StatusOr<std::string> RandomBytes(std::size_t size);

struct NewToken {
  std::string token;  // shown or written once: the ring keeps its hash
  std::string id;     // identifies the token in lists, and to revoke it
  StateVersion version;
};
// Creates a token for `user` that is valid for `seconds`; 0: forever. INVALID_ARGUMENT: the note is
// too long.
StatusOr<NewToken> MakeToken(AdminCalls* admin, const std::string& user, const std::string& note,
                             std::uint64_t seconds);
// Revokes a token of `user`. `id` is the start of the token's hash, in hexadecimal.
StatusOr<StateVersion> RevokeUserToken(AdminCalls* admin, const std::string& user,
                                       const std::string& id);
// Returns the id that identifies `token` in lists and revocations (see NewToken::id).
std::string IdOfToken(const v1::Token& token);

}  // namespace carillon
