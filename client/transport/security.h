#pragma once

#include <memory>
#include <string>

#include "base/status.h"
#include "client/login.h"
#include "client/transport/token_file.h"
#include "net/frames/frame_security.h"
#include "net/tls/tls_context.h"

namespace carillon {

// The TLS settings and credentials of a client, loaded from a Login. Cheap to copy. Threads: any.
class ClientSecurity {
 public:
  // INVALID_ARGUMENT, FAILED_PRECONDITION: a file is missing or is not a certificate; only one of
  // user and password is given; several kinds of login are given; or the token is not valid in a
  // header.
  static StatusOr<ClientSecurity> Open(const Login& login);

  // The value of the HTTP Authorization header; empty: anonymous. Rereads a token file.
  std::string authorization() const;
  // Whether credentials may be sent to `endpoint`: with TLS always, without TLS only on loopback.
  bool MayTell(const std::string& endpoint) const;
  // nullptr: no TLS.
  const TlsFiles* files() const { return files_.get(); }
  // Returns the TLS context for a new connection. Reloads the certificate files if they have
  // changed, and keeps the previous context if they are unusable. nullptr: no TLS.
  std::shared_ptr<const TlsContext> CurrentTls() const;
  // Returns these TLS settings and credentials in the form that connections of Carillon's own
  // binary protocol (frames) need. The result may outlive this object.
  FrameSecurity ForFrames() const;

 private:
  std::shared_ptr<TlsFiles> files_;
  std::string authorization_;
  std::shared_ptr<TokenFile> token_file_;  // instead of authorization_
};

}  // namespace carillon
