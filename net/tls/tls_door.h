#pragma once

#include <string>
#include <string_view>

#include "base/status.h"
#include "net/tls/tls_context.h"

namespace carillon {

// What a server wants of who connects. A running ring is led from kOff to kRequire without a stop:
// all nodes to kAccept first, then all to kRequire.
enum class TlsMode {
  kOff,      // speaks no TLS
  kAccept,   // takes both, and speaks TLS to whom does
  kRequire,  // takes and speaks nothing else
};

// "off", "accept", "require". INVALID_ARGUMENT: anything else.
StatusOr<TlsMode> ParseTlsMode(std::string_view text);

// The certificates of a server, and whom it lets in with which.
struct TlsDoor {
  const TlsFiles* files = nullptr;  // not null but with kOff
  TlsMode mode = TlsMode::kOff;

  bool takes_plain() const { return mode != TlsMode::kRequire; }
  bool takes_tls() const { return mode != TlsMode::kOff; }
};

// How the names in the certificates of nodes and of users begin.
inline constexpr std::string_view kNodeCertificate = "node:";
inline constexpr std::string_view kUserCertificate = "user:";

inline constexpr std::string_view kTlsIsWanted =
    "this port speaks TLS only: give the folder with the authority's certificate (--certs DIR)";

// A folder of certificates has the authority's in ca.crt, and in NAME.crt and NAME.key what `name`
// shows, if these are there. FAILED_PRECONDITION: no ca.crt; or a certificate without its key.
StatusOr<TlsPaths> TlsPathsIn(const std::string& folder, const std::string& name);

}  // namespace carillon
