#include "client/security.h"

#include "base/loopback.h"
#include "net/login/authorization.h"
#include "net/tls/tls_door.h"

namespace carillon {

StatusOr<ClientSecurity> ClientSecurity::Open(const Login& login) {
  ClientSecurity security;
  if (login.user.empty() != login.password.empty()) {
    return InvalidArgument("a user and a password must be given together");
  }
  if (!login.token.empty() && !login.user.empty()) {
    return InvalidArgument("give either a token or a user and password, not both");
  }
  const std::string& secret = login.user.empty() ? login.token : login.password;
  if (!secret.empty()) {
    security.authorization_ = AuthorizationOf({.user = login.user, .secret = secret});
  }
  if (login.certs.empty()) return security;
  ASSIGN_OR_RETURN(TlsPaths paths, TlsPathsIn(login.certs, "user"));
  ASSIGN_OR_RETURN(security.files_, TlsFiles::Open(std::move(paths)));
  return security;
}

bool ClientSecurity::MayTell(const std::string& endpoint) const {
  return files_ != nullptr || IsLoopback(endpoint);
}

FrameSecurity ClientSecurity::ForFrames() const {
  FrameSecurity frames{.login = authorization_};
  if (files_ != nullptr) {
    frames.tls = [files = files_] {
      (void)files->ReloadIfChanged();  // with what is wrong now, the old ones may still do
      return files->Current();
    };
  }
  return frames;
}

}  // namespace carillon
