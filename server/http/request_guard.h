#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/http/http_message.h"

namespace carillon {

struct HttpRoute;

// Where a request comes from: what its headers say, and its connection.
struct RequestSource {
  std::string host;
  std::string content_type;
  std::optional<std::string> origin;  // browsers send it with every request that may write
  bool is_forwarded = false;          // a proxy says that it passed the request on
  bool is_local = false;              // the other end of the connection is this machine
  std::string authorization;          // the header; empty: none
  std::string session_key;            // empty: none
  std::string cookies;                // the header, if there is a session key
  std::string certificate;            // the name in the client's verified certificate; empty: none
  std::string address;                // the IP of the other end
  bool is_logged_in = false;          // the gate has authenticated the caller (http_caller.h)
};

// The host names of a node, in lower case. IP addresses and localhost need no entry.
struct HostNames {
  std::vector<std::string> configured = {};  // `http_names`, such as the name of a proxy
  std::vector<std::string> own = {};         // of the machine and the node
};

// Protects the node from pages of other sites, in the browsers of people who can reach it. Without
// a login, only this machine may change the ring.
//
// A site can point its own name here (DNS rebinding), but cannot make the browser send another
// name. So a request without a login needs a Host that the node knows, unless its route is open
// to everybody: a health check, a file of the dashboard, or the login.
//
// A browser's change is accepted only if its Origin equals its Host, and the node knows that Host.
// Programs send no Origin. A proxy must forward the browser's Host; its other headers never grant
// access.
//
// A login, and each request of a session, is accepted only if its Origin equals its Host.
//
// A query changes nothing. A page must send a query as JSON, which browsers allow across sites only
// with a CORS permission that the node never gives. Threads: any.
class RequestGuard {
 public:
  // `is_private`: the node listens only on this machine.
  RequestGuard(HostNames names, bool is_private)
      : names_(std::move(names)), is_private_(is_private) {}

  // nullopt: the request is allowed. Otherwise the response that refuses it: 403 or 415.
  std::optional<HttpResponse> Refusal(const HttpRoute& route, const RequestSource& source) const;

 private:
  Status CheckHost(std::string_view host) const;
  Status CheckOrigin(const RequestSource& source) const;
  Status CheckRingChange(const RequestSource& source) const;

  const HostNames names_;
  const bool is_private_;
};

}  // namespace carillon
