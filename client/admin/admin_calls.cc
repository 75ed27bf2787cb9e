#include "client/admin/admin_calls.h"

#include <fmt/ranges.h>

namespace carillon {

StatusOr<std::unique_ptr<AdminCalls>> AdminCalls::Open(ClientOptions options, bool any_member) {
  options.ring_aware = options.ring_aware && any_member;
  ASSIGN_OR_RETURN(options.endpoints,
                   ParseEndpoints(fmt::format("{}", fmt::join(options.endpoints, ","))));
  ASSIGN_OR_RETURN(const ClientSecurity security, ClientSecurity::Open(options.login));
  return std::unique_ptr<AdminCalls>(new AdminCalls(options, security));
}

AdminCalls::AdminCalls(const ClientOptions& options, const ClientSecurity& security)
    : options_(options), security_(security), view_(options, security), calls_(&view_, options) {}

// An error does not show whether the request was sent, so the node is chosen before.
StatusOr<UnaryCalls::Answer> AdminCalls::SendOnce(const char* method, const Rope& request) {
  ClientOptions once = options_;
  once.ring_aware = false;
  once.retry.max_attempts = 1;
  if (options_.ring_aware || options_.endpoints.size() > 1) {
    ASSIGN_OR_RETURN(const UnaryCalls::Answer probe,
                     calls_.Ask("/carillon.v1.ClusterService/GetClusterState", {},
                                [](const Target& /*target*/) { return Rope(); }));
    once.endpoints = {probe.endpoint};
  }
  RingView node(once, security_);
  return UnaryCalls(&node, once).Ask(method, {}, [&](const Target& /*target*/) { return request; });
}

}  // namespace carillon
