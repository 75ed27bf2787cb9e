#include "client/transport/security.h"

#include "base/loopback.h"
#include "net/login/authorization.h"
#include "net/login/token.h"
#include "net/tls/tls_door.h"

namespace carillon {

StatusOr<ClientSecurity> ClientSecurity::Open(const Login& login) {
  ClientSecurity security;
  if (login.user.empty() != login.password.empty()) {
    return InvalidArgument("a user and a password must be given together");
  }
  if (!login.token.empty() && !login.token_file.empty()) {
    return InvalidArgument("give either a token or a token file, not both");
  }
  if ((!login.token.empty() || !login.token_file.empty()) && !login.user.empty()) {
    return InvalidArgument("give either a token or a user and password, not both");
  }
  if (!login.user.empty()) {
    security.authorization_ = AuthorizationOf({.user = login.user, .secret = login.password});
  } else if (!login.token.empty()) {
    ASSIGN_OR_RETURN(const std::string token, TrimToken(login.token));
    security.authorization_ = AuthorizationOf({.secret = token});
  } else if (!login.token_file.empty()) {
    ASSIGN_OR_RETURN(security.token_file_, TokenFile::Open(login.token_file, SystemClock().Now()));
  }
  if (login.certs.empty()) return security;
  ASSIGN_OR_RETURN(TlsPaths paths, TlsPathsIn(login.certs, "user"));
  ASSIGN_OR_RETURN(security.files_, TlsFiles::Open(std::move(paths), {.is_client = true}));
  return security;
}

std::string ClientSecurity::authorization() const {
  if (token_file_ == nullptr) return authorization_;
  return AuthorizationOf({.secret = token_file_->Token(SystemClock().Now())});
}

bool ClientSecurity::MayTell(const std::string& endpoint) const {
  return files_ != nullptr || IsLoopback(endpoint);
}

std::shared_ptr<const TlsContext> ClientSecurity::CurrentTls() const {
  if (files_ == nullptr) return nullptr;
  (void)files_->ReloadIfChanged();  // with what is wrong now, the old ones may still do
  return files_->Current();
}

FrameSecurity ClientSecurity::ForFrames() const {
  FrameSecurity frames;
  if (!authorization().empty()) frames.login = [self = *this] { return self.authorization(); };
  if (files_ != nullptr) frames.tls = [self = *this] { return self.CurrentTls(); };
  return frames;
}

}  // namespace carillon
