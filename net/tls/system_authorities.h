// Finds the certificate authorities that this system trusts. OpenSSL and libcurl default to the
// path of the Linux distribution that built them, but our portable binaries also run on others.
#pragma once

#include <optional>
#include <string>

namespace carillon {

// The system's PEM file, for a library whose own default is the file `built_in`. nullopt: the
// library keeps its default, because that file exists, `built_in` is null, or the system has none.
std::optional<std::string> SystemAuthoritiesInsteadOf(const char* built_in);

}  // namespace carillon
