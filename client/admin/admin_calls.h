#pragma once

#include <memory>

#include "client/routing/ring_view.h"
#include "client/transport/messages.h"
#include "client/transport/security.h"
#include "client/transport/unary_calls.h"

namespace carillon {

// The calls of ClusterAdmin and UserAdmin. They go to the endpoints as these are given: whom an
// admin asks is whose view it gets. Threads: any.
class AdminCalls {
 public:
  // As Client::Connect. With `any_member`, calls go on at other members when the endpoints fail.
  static StatusOr<std::unique_ptr<AdminCalls>> Open(ClientOptions options, bool any_member = false);

  // `method`: "/package.Service/Method", a literal. Tries again as ClientOptions says.
  template <typename Response, typename Request>
  StatusOr<Response> Ask(const char* method, const Request& request) {
    return Invoke<Response>(&calls_, method, request);
  }
  // Once only: a change whose answer is lost may have been made. Of several endpoints, it goes to
  // the first that answers a harmless call just before.
  template <typename Response, typename Request>
  StatusOr<Response> AskOnce(const char* method, const Request& request) {
    return ParseAnswer<Response>(&view_, SendOnce(method, Serialize(request)));
  }
  // The same of what answers with the version that it has made.
  template <typename Response, typename Request>
  StatusOr<StateVersion> Change(const char* method, const Request& request) {
    ASSIGN_OR_RETURN(const auto response, AskOnce<Response>(method, request));
    return StateVersion(response.state_version());
  }

 private:
  AdminCalls(const ClientOptions& options, const ClientSecurity& security);

  StatusOr<UnaryCalls::Answer> SendOnce(const char* method, const Rope& request);

  const ClientOptions options_;
  const ClientSecurity security_;
  RingView view_;
  UnaryCalls calls_;
};

}  // namespace carillon
