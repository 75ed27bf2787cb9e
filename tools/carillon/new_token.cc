#include "tools/carillon/new_token.h"

#include <sodium.h>

#include "base/time/clock.h"
#include "net/login/token.h"

namespace carillon {

StatusOr<std::string> RandomBytes(std::size_t size) {
  if (sodium_init() < 0) return Unavailable("cannot initialize the random number generator");
  std::string bytes(size, '\0');
  randombytes_buf(bytes.data(), bytes.size());
  return bytes;
}

StatusOr<NewToken> MakeToken(UserAdmin* admin, const std::string& user, const std::string& note,
                             std::uint64_t seconds) {
  const std::uint64_t now = WallSeconds(SystemClock().WallNow());
  const TokenRecord record{
      .note = note, .created = now, .expires = seconds == 0 ? 0 : now + seconds};
  RETURN_IF_ERROR(CheckToken(record));
  ASSIGN_OR_RETURN(const std::string random, RandomBytes(kTokenBytes));
  NewToken made{.token = TokenText(random)};
  const TokenHash hash = HashOfToken(made.token);
  made.id = KeyIdOf(hash);
  ASSIGN_OR_RETURN(made.version, admin->CreateToken(user, hash, record));
  return made;
}

}  // namespace carillon
