#include "client/admin/admin_calls.h"

#include <fmt/ranges.h>

#include "client/routing/ring_view.h"
#include "client/transport/messages.h"
#include "client/transport/repeated_creation.h"
#include "client/transport/security.h"
#include "client/transport/unary_calls.h"

namespace carillon {
namespace {

class GrpcAdminCalls final : public AdminCalls {
 public:
  GrpcAdminCalls(ClientOptions options, ClientSecurity security)
      : options_(std::move(options)), security_(std::move(security)) {}

 protected:
  StatusOr<std::string> Send(const char* method, bool once,
                             const google::protobuf::MessageLite& request,
                             google::protobuf::MessageLite* response) override {
    const auto bytes = [&request](const Target& /*target*/) { return Serialize(request); };
    ASSIGN_OR_RETURN(const UnaryCalls::Answer answer,
                     once ? AskOnce(method, bytes)
                          : AskAndFindOwnCreation(&calls_, method, request, options_.timeout));
    if (!response->ParseFromString(answer.message.Flatten())) {
      return Internal("the node's answer is malformed");
    }
    return answer.endpoint;
  }
  void HearVersion(StateVersion version, const std::string& endpoint) override {
    view_.HearVersion(version, endpoint);
  }

 private:
  // An error does not show whether the request was sent, so the node is chosen before.
  StatusOr<UnaryCalls::Answer> AskOnce(const char* method, const UnaryCalls::MakeRequest& request) {
    ClientOptions once = options_;
    once.ring_aware = false;
    once.retry.max_attempts = 1;
    if (options_.ring_aware || options_.endpoints.size() > 1) {
      ASSIGN_OR_RETURN(const UnaryCalls::Answer probe,
                       calls_.Ask(CallOf<v1::GetClusterStateRequest>::kMethod, {},
                                  [](const Target& /*target*/) { return Rope(); }));
      once.endpoints = {probe.endpoint};
    }
    RingView node(once, security_);
    return UnaryCalls(&node, once).Ask(method, {}, request);
  }

  const ClientOptions options_;
  const ClientSecurity security_;
  RingView view_{options_, security_};
  UnaryCalls calls_{&view_, options_};
};

}  // namespace

StatusOr<std::unique_ptr<AdminCalls>> AdminCalls::Open(ClientOptions options, bool any_member) {
  options.ring_aware = options.ring_aware && any_member;
  ASSIGN_OR_RETURN(options.endpoints,
                   ParseEndpoints(fmt::format("{}", fmt::join(options.endpoints, ","))));
  ASSIGN_OR_RETURN(const ClientSecurity security, ClientSecurity::Open(options.login));
  return std::make_unique<GrpcAdminCalls>(std::move(options), security);
}

}  // namespace carillon
