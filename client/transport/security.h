#pragma once

#include <memory>
#include <string>

#include "base/status.h"
#include "client/login.h"
#include "client/transport/token_file.h"
#include "net/frames/frame_security.h"
#include "net/tls/tls_context.h"

namespace carillon {

// A Login with its files read: how a client's connections begin. Cheap to copy. Threads: any.
class ClientSecurity {
 public:
  // INVALID_ARGUMENT, FAILED_PRECONDITION: a file is missing or no certificate, a user without a
  // password or both of them beside a token, or a token that no header can carry.
  static StatusOr<ClientSecurity> Open(const Login& login);

  // As whom the client asks, as the header of HTTP; empty: as nobody. Follows a token file.
  std::string authorization() const;
  // Whether that may be said to `endpoint`: with TLS to anybody, without it to this machine.
  bool MayTell(const std::string& endpoint) const;
  // nullptr: no TLS.
  const TlsFiles* files() const { return files_.get(); }
  // For a new connection; reads the files. nullptr: no TLS.
  std::shared_ptr<const TlsContext> CurrentTls() const;
  // Of frames; holds what it needs.
  FrameSecurity ForFrames() const;

 private:
  std::shared_ptr<TlsFiles> files_;
  std::string authorization_;
  std::shared_ptr<TokenFile> token_file_;  // instead of authorization_
};

}  // namespace carillon
