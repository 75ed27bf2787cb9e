#include "client/admin/admin_calls.h"

#include <fmt/ranges.h>

#include "client/routing/ring_view.h"
#include "client/transport/messages.h"
#include "client/transport/security.h"
#include "client/transport/unary_calls.h"

namespace carillon {

struct AdminCalls::Transport {
  Transport(ClientOptions of_client, ClientSecurity of_login)
      : options(std::move(of_client)), security(std::move(of_login)) {}

  const ClientOptions options;
  const ClientSecurity security;
  RingView view{options, security};
  UnaryCalls calls{&view, options};

  // An error does not show whether the request was sent, so the node is chosen before.
  StatusOr<UnaryCalls::Answer> AskOnce(const char* method, const UnaryCalls::MakeRequest& request) {
    ClientOptions once = options;
    once.ring_aware = false;
    once.retry.max_attempts = 1;
    if (options.ring_aware || options.endpoints.size() > 1) {
      ASSIGN_OR_RETURN(const UnaryCalls::Answer probe,
                       calls.Ask(CallOf<v1::GetClusterStateRequest>::kMethod, {},
                                 [](const Target& /*target*/) { return Rope(); }));
      once.endpoints = {probe.endpoint};
    }
    RingView node(once, security);
    return UnaryCalls(&node, once).Ask(method, {}, request);
  }
};

StatusOr<std::unique_ptr<AdminCalls>> AdminCalls::Open(ClientOptions options, bool any_member) {
  options.ring_aware = options.ring_aware && any_member;
  ASSIGN_OR_RETURN(options.endpoints,
                   ParseEndpoints(fmt::format("{}", fmt::join(options.endpoints, ","))));
  ASSIGN_OR_RETURN(const ClientSecurity security, ClientSecurity::Open(options.login));
  auto transport = std::make_unique<Transport>(std::move(options), security);
  return std::unique_ptr<AdminCalls>(new AdminCalls(std::move(transport)));
}

AdminCalls::AdminCalls(std::unique_ptr<Transport> transport) : transport_(std::move(transport)) {}
AdminCalls::~AdminCalls() = default;

StatusOr<std::string> AdminCalls::Send(const char* method, bool once,
                                       const google::protobuf::MessageLite& request,
                                       google::protobuf::MessageLite* response) {
  const auto bytes = [&request](const Target& /*target*/) { return Serialize(request); };
  ASSIGN_OR_RETURN(const UnaryCalls::Answer answer, once
                                                        ? transport_->AskOnce(method, bytes)
                                                        : transport_->calls.Ask(method, {}, bytes));
  if (!response->ParseFromString(answer.message.Flatten())) {
    return Internal("the node's answer is malformed");
  }
  return answer.endpoint;
}

void AdminCalls::HearVersion(StateVersion version, const std::string& endpoint) {
  transport_->view.HearVersion(version, endpoint);
}

}  // namespace carillon
