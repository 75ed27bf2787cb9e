#pragma once

#include <functional>

#include <google/protobuf/descriptor.h>
#include <grpcpp/support/server_callback.h>

#include "base/check.h"
#include "carillon/v1/events.grpc.pb.h"  // gRPC's handlers, whose header differs between versions
#include "server/api/request_parser.h"
#include "server/api/status_codec.h"

namespace carillon {

template <typename Request>
struct ParsedRequest {
  Request message;
  Status status;
};

}  // namespace carillon

template <typename Request>
class grpc::SerializationTraits<carillon::ParsedRequest<Request>, void> {
 public:
  // Never fails, because gRPC would replace the error by UNIMPLEMENTED.
  static grpc::Status Deserialize(ByteBuffer* buffer, carillon::ParsedRequest<Request>* request) {
    request->status = carillon::ParseRequest(*buffer, &request->message);
    buffer->Clear();
    return grpc::Status::OK;
  }
};

namespace carillon {

// A generated gRPC service whose requests are parsed by ParseRequest instead of gRPC, which has no
// bound on memory. Its constructor must register each method that is not raw.
template <typename Rpcs, typename Generated = typename Rpcs::CallbackService>
class BoundedService : public Generated {
 protected:
  template <typename Self, typename Request, typename Response>
  void Register(grpc::ServerUnaryReactor* (Self::*method)(grpc::CallbackServerContext*,
                                                          const Request*, Response*)) {
    RegisterUnary<Request, Response>(std::bind_front(method, static_cast<Self*>(this)));
  }

  template <typename Request, typename Response, typename Function>
  void RegisterUnary(Function function) {
    const auto serve = [function](grpc::CallbackServerContext* context,
                                  const ParsedRequest<Request>* request,
                                  Response* response) -> grpc::ServerUnaryReactor* {
      if (request->status.ok()) return function(context, &request->message, response);
      return new Refusal<grpc::ServerUnaryReactor>(request->status);
    };
    this->MarkMethodCallback(
        IndexOf(*Request::descriptor()),
        new grpc::internal::CallbackUnaryHandler<ParsedRequest<Request>, Response>(serve));
  }

  template <typename Self, typename Request, typename Response>
  void Register(grpc::ServerWriteReactor<Response>* (Self::*method)(grpc::CallbackServerContext*,
                                                                    const Request*)) {
    using Reactor = grpc::ServerWriteReactor<Response>;
    const auto serve = [self = static_cast<Self*>(this), method](
                           grpc::CallbackServerContext* context,
                           const ParsedRequest<Request>* request) -> Reactor* {
      if (request->status.ok()) return (self->*method)(context, &request->message);
      return new Refusal<Reactor>(request->status);
    };
    this->MarkMethodCallback(
        IndexOf(*Request::descriptor()),
        new grpc::internal::CallbackServerStreamingHandler<ParsedRequest<Request>, Response>(
            serve));
  }

 private:
  template <typename Reactor>
  class Refusal final : public Reactor {
   public:
    explicit Refusal(const Status& why) { this->Finish(ToGrpc(why)); }
    void OnDone() override { delete this; }
  };

  // By buf's rules, each method has a request type of its own.
  int IndexOf(const google::protobuf::Descriptor& request) const {
    const auto* service = request.file()->pool()->FindServiceByName(Rpcs::service_full_name());
    int index = 0;
    while (service->method(index)->input_type() != &request) {
      ++index;
      CHECK(index < service->method_count());
    }
    return index;
  }
};

}  // namespace carillon
