#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"

// Where a node may send the requests of hooks and alerts. Pure.
namespace carillon {

// The part of a URL that decides where a request goes.
struct UrlOrigin {
  bool is_https = false;
  std::string host;  // in lower case; an IPv6 address keeps its brackets
  std::uint16_t port = 0;

  bool IsLocal() const;
  // "https://example.com:443". It has none of the secrets that a path may contain.
  std::string ToString() const;
};

// Takes only URLs that every parser reads alike. INVALID_ARGUMENT: a scheme other than http or
// https, a user, a fragment, white space, or a host that is neither a plain name nor an address.
StatusOr<UrlOrigin> ParseUrlOrigin(std::string_view url);

// The configuration key `allowed_hosts`. The node's own machine is always allowed. Names are
// compared as they are written, and are not resolved.
class AllowedHosts {
 public:
  AllowedHosts() = default;
  // Each entry is HOST, for all ports, or HOST:PORT. INVALID_ARGUMENT names one that is neither.
  // `credentials` is the key `receiver_credentials`: each entry is URL=FILE.
  static StatusOr<AllowedHosts> Parse(const std::vector<std::string>& entries,
                                      const std::vector<std::string>& credentials = {});

  // Checks that the node may send requests to `url`. INVALID_ARGUMENT: ParseUrlOrigin refuses the
  // URL, or its host is not allowed.
  Status Check(std::string_view url) const;
  // The file with the credentials for the scheme, host, and port of `url`; empty: there is none.
  std::string CredentialsFileOf(std::string_view url) const;

 private:
  std::vector<UrlOrigin> entries_;                        // port 0: any
  std::map<std::string, std::string> credentials_files_;  // by UrlOrigin::ToString
};

// The value of the header Authorization for a credentials file, whose first line is "Bearer TOKEN"
// or "USER:PASSWORD". INVALID_ARGUMENT, which does not quote the file: the line is neither.
StatusOr<std::string> AuthorizationOfCredentials(std::string_view content);

}  // namespace carillon
