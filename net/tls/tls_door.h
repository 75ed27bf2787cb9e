#pragma once

#include <string>
#include <string_view>

#include "base/status.h"
#include "net/tls/tls_context.h"

namespace carillon {

// Whether a server requires TLS. To move a running cluster from kOff to kRequire without downtime,
// set all nodes to kAccept first, and then all to kRequire.
enum class TlsMode {
  kOff,      // no TLS
  kAccept,   // accepts both, and uses TLS with peers that support it
  kRequire,  // only TLS, for incoming and outgoing connections
};

// "off", "accept", "require". INVALID_ARGUMENT: anything else.
StatusOr<TlsMode> ParseTlsMode(std::string_view text);

// The TLS settings of a server: its certificates, and whether it requires TLS.
struct TlsDoor {
  const TlsFiles* files = nullptr;  // null only with kOff
  TlsMode mode = TlsMode::kOff;

  bool takes_plain() const { return mode != TlsMode::kRequire; }
  bool takes_tls() const { return mode != TlsMode::kOff; }
};

// The prefixes of the names in node and user certificates.
inline constexpr std::string_view kNodeCertificate = "node:";
inline constexpr std::string_view kUserCertificate = "user:";

inline constexpr std::string_view kTlsIsWanted =
    "this port speaks TLS only: give the directory with the authority's certificate (--certs DIR)";

// The paths in a certificate directory: ca.crt for the authority, and NAME.crt and NAME.key for
// `name` if they exist. FAILED_PRECONDITION: ca.crt is missing, or a certificate has no key.
StatusOr<TlsPaths> TlsPathsIn(const std::string& folder, const std::string& name);

}  // namespace carillon
