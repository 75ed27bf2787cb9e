#include "net/tls/tls_door.h"

#include <filesystem>

namespace carillon {

StatusOr<TlsMode> ParseTlsMode(std::string_view text) {
  if (text == "off") return TlsMode::kOff;
  if (text == "accept") return TlsMode::kAccept;
  if (text == "require") return TlsMode::kRequire;
  return InvalidArgument("tls = '{}': expected off, accept, or require", text);
}

StatusOr<TlsPaths> TlsPathsIn(const std::string& folder, const std::string& name) {
  const std::filesystem::path path(folder);
  TlsPaths paths{.certificate = path / (name + ".crt"),
                 .key = path / (name + ".key"),
                 .authority = path / "ca.crt"};
  std::error_code error;
  if (!std::filesystem::exists(paths.authority, error)) {
    if (error) return FailedPrecondition("cannot read {}: {}", paths.authority, error.message());
    return FailedPrecondition("the cluster's CA certificate {} is missing", paths.authority);
  }
  const bool has_certificate = std::filesystem::exists(paths.certificate, error);
  if (has_certificate != std::filesystem::exists(paths.key, error)) {
    return FailedPrecondition("{} is missing", has_certificate ? paths.key : paths.certificate);
  }
  if (has_certificate) return paths;
  return TlsPaths{.certificate = {}, .key = {}, .authority = paths.authority};
}

}  // namespace carillon
