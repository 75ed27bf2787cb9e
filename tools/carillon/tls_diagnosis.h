#pragma once

#include <optional>
#include <string>

#include "base/time/clock.h"

// gRPC reports every failed handshake alike. These functions name the cause. `certs` is a user's
// directory of certificates.
namespace carillon {

// Why TLS to the node at HOST:PORT fails, found by a handshake of our own. nullopt: it works, or
// fails for a reason that is not TLS.
std::optional<std::string> ExplainTlsFailure(const std::string& certs, const std::string& address,
                                             Duration timeout);

// Returns a warning if the user's certificate in `certs` expires soon; otherwise nullopt.
std::optional<std::string> UserCertificateWarning(const std::string& certs);

}  // namespace carillon
