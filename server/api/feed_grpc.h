#pragma once

#include "carillon/v1/feed.grpc.pb.h"
#include "server/access/access_gate.h"
#include "server/api/bounded_service.h"
#include "server/shell/metrics.h"
#include "server/shell/node_loop.h"

namespace carillon {

// Serves carillon.v1.FeedService by forwarding its calls to the node. Threads: gRPC's.
class FeedGrpc final : public BoundedService<v1::FeedService> {
 public:
  // All arguments must outlive this object.
  FeedGrpc(NodeLoop* node, Metrics* metrics, AccessGate* gate)
      : node_(node), metrics_(metrics), gate_(gate) {
    Register(&FeedGrpc::ListHours);
    Register(&FeedGrpc::ListChanges);
  }

  grpc::ServerUnaryReactor* ListHours(grpc::CallbackServerContext* context,
                                      const v1::ListHoursRequest* request,
                                      v1::ListHoursResponse* response) override;
  grpc::ServerUnaryReactor* ListChanges(grpc::CallbackServerContext* context,
                                        const v1::ListChangesRequest* request,
                                        v1::ListChangesResponse* response) override;

 private:
  NodeLoop* const node_;
  Metrics* const metrics_;
  AccessGate* const gate_;
};

}  // namespace carillon
