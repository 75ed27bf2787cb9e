#include "tools/carillon/new_token.h"

#include <algorithm>

#include <sodium.h>

#include "base/time/clock.h"
#include "net/login/token.h"
#include "ring/state/tenant_section.h"
#include "ring/state/user_section.h"

namespace carillon {

StatusOr<std::string> RandomBytes(std::size_t size) {
  if (sodium_init() < 0) return Unavailable("cannot initialize the random number generator");
  std::string bytes(size, '\0');
  randombytes_buf(bytes.data(), bytes.size());
  return bytes;
}

StatusOr<NewToken> MakeToken(AdminCalls* admin, const std::string& user, const std::string& note,
                             std::uint64_t seconds) {
  const std::uint64_t now = WallSeconds(SystemClock().WallNow());
  const TokenRecord record{
      .note = note, .created = now, .expires = seconds == 0 ? 0 : now + seconds};
  RETURN_IF_ERROR(CheckToken(record));
  ASSIGN_OR_RETURN(const std::string random, RandomBytes(kTokenBytes));
  NewToken made{.token = TokenText(random)};
  const TokenHash hash = HashOfToken(made.token);
  made.id = KeyIdOf(hash);
  auto request = RequestFor<v1::CreateTokenRequest>(user);
  v1::Token* const token = request.mutable_token();
  token->set_sha256(hash.data(), hash.size());
  token->set_note(record.note);
  token->set_created(record.created);
  token->set_expires(record.expires);
  ASSIGN_OR_RETURN(made.version, admin->Change(request));
  return made;
}

StatusOr<StateVersion> RevokeUserToken(AdminCalls* admin, const std::string& user,
                                       const std::string& id) {
  auto request = RequestFor<v1::RevokeTokenRequest>(user);
  request.set_id(id);
  return admin->Change(request);
}

std::string IdOfToken(const v1::Token& token) {
  TokenHash hash{};
  std::copy_n(token.sha256().begin(), std::min(hash.size(), token.sha256().size()), hash.begin());
  return KeyIdOf(hash);
}

}  // namespace carillon
