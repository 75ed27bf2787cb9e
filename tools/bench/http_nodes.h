#pragma once

#include <string>
#include <vector>

#include "net/http/curl_request.h"

namespace carillon {

// The HTTP ports of a benchmark's nodes.
struct HttpNodes {
  std::vector<std::string> addresses;  // HOST:PORT
  std::string certs;                   // a user's directory; empty: no TLS

  // Prepares `client` for an HTTP/1.1 request, whose `url` is only the path and the query. The
  // numbers of `turn` take the nodes in turn.
  void Prepare(CurlClient* client, std::size_t turn, CurlRequest request) const;
};

}  // namespace carillon
