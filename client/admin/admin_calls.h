#pragma once

#include <memory>
#include <string>

#include <google/protobuf/message_lite.h>

#include "client/client.h"
#include "proto/calls.h"

namespace carillon {

// Describes the RPC that takes this request type, from the table in proto/calls.h.
template <typename Request>
struct CallOf;

#define CARILLON_CALL_OF(service, Name, kind)                             \
  namespace v1 {                                                          \
  class Name##Request;                                                    \
  class Name##Response;                                                   \
  }                                                                       \
  template <>                                                             \
  struct CallOf<v1::Name##Request> {                                      \
    using Response = v1::Name##Response;                                  \
    static constexpr char kMethod[] = "/carillon.v1." #service "/" #Name; \
    static constexpr CallKind kKind = CallKind::kind;                     \
  };
#define CARILLON_CLUSTER(Name, route, need, kind) CARILLON_CALL_OF(ClusterService, Name, kind)
#define CARILLON_USER(Name, route, need, kind) CARILLON_CALL_OF(UserService, Name, kind)
#define CARILLON_ACCOUNT(Name, route, need, kind) CARILLON_CALL_OF(AccountService, Name, kind)
#define CARILLON_CATALOG(Name, route, need, kind) CARILLON_CALL_OF(CatalogService, Name, kind)
#define CARILLON_JOB(Name, route, need, kind) CARILLON_CALL_OF(JobService, Name, kind)
CARILLON_CLUSTER_CALLS(CARILLON_CLUSTER)
CARILLON_USER_CALLS(CARILLON_USER)
CARILLON_ACCOUNT_CALLS(CARILLON_ACCOUNT)
CARILLON_CATALOG_CALLS(CARILLON_CATALOG)
CARILLON_JOB_CALLS(CARILLON_JOB)

template <typename Request>
using ResponseOf = typename CallOf<Request>::Response;

// Returns a protobuf request in which only the field `name` is set.
template <typename Request>
Request RequestFor(const std::string& name) {
  Request request;
  request.set_name(name);
  return request;
}

// Makes the admin RPCs listed in proto/calls.h; the .proto files describe each and its errors.
// Calls go to the configured endpoints and are not routed by the ring, so an admin sees the state
// of the node that they named. Threads: any, at once.
class AdminCalls {
 public:
  // Connects lazily, with the errors of Client::Connect. With `any_member`, calls fail over to the
  // cluster's other nodes when the configured endpoints fail.
  static StatusOr<std::unique_ptr<AdminCalls>> Open(ClientOptions options, bool any_member = false);
  virtual ~AdminCalls() = default;

  // Makes the RPC that takes this type of `request`, and retries it as ClientOptions says. An RPC
  // that must not be repeated (CallKind::kOnce, unless it is a dry run) is sent only once, to the
  // first endpoint that answers a read-only probe. After UNAVAILABLE or DEADLINE_EXCEEDED, it may
  // still have made its change.
  template <typename Request>
  StatusOr<ResponseOf<Request>> Call(const Request& request) {
    bool once = CallOf<Request>::kKind == CallKind::kOnce;
    if constexpr (requires { request.dry_run(); }) once = once && !request.dry_run();
    ResponseOf<Request> response;
    ASSIGN_OR_RETURN(const std::string endpoint,
                     Send(CallOf<Request>::kMethod, once, request, &response));
    if constexpr (requires { response.state_version(); }) {
      HearVersion(StateVersion(response.state_version()), endpoint);
    }
    return response;
  }

  // Sends an RPC that changes the cluster state, with the retries and errors of Call. Returns the
  // version of the cluster state that the change created.
  template <typename Request>
  StatusOr<StateVersion> Change(const Request& request) {
    ASSIGN_OR_RETURN(const auto response, Call(request));
    return StateVersion(response.state_version());
  }

 protected:
  // Sends one RPC, by gRPC or over the simulator's network, and returns the endpoint that answered.
  // `once`: the RPC must not be repeated.
  virtual StatusOr<std::string> Send(const char* method, bool once,
                                     const google::protobuf::MessageLite& request,
                                     google::protobuf::MessageLite* response) = 0;
  virtual void HearVersion(StateVersion version, const std::string& endpoint) = 0;
};

}  // namespace carillon
