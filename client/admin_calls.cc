#include "client/admin_calls.h"

#include <fmt/ranges.h>

#include "client/security.h"

namespace carillon {
namespace {

ClientOptions OnceOnly(ClientOptions options) {
  options.retry.max_attempts = 1;
  return options;
}

}  // namespace

StatusOr<std::unique_ptr<AdminCalls>> AdminCalls::Open(ClientOptions options, bool any_member) {
  options.ring_aware = options.ring_aware && any_member;
  ASSIGN_OR_RETURN(options.endpoints,
                   ParseEndpoints(fmt::format("{}", fmt::join(options.endpoints, ","))));
  ASSIGN_OR_RETURN(const ClientSecurity security, ClientSecurity::Open(options.login));
  return std::unique_ptr<AdminCalls>(new AdminCalls(options, security));
}

AdminCalls::AdminCalls(const ClientOptions& options, const ClientSecurity& security)
    : view_(options, security), calls_(&view_, options), single_calls_(&view_, OnceOnly(options)) {}

}  // namespace carillon
