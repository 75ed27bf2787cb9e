#pragma once

#include "carillon/v1/feed.grpc.pb.h"
#include "server/access/access_gate.h"
#include "server/api/bounded_service.h"
#include "server/api/follow_calls.h"
#include "server/shell/metrics.h"
#include "server/shell/node_loop.h"

namespace carillon {

// Serves carillon.v1.FeedService by forwarding its calls to the node. Threads: gRPC's.
class FeedGrpc final : public BoundedService<v1::FeedService> {
 public:
  // `core` must outlive this object.
  FeedGrpc(ServerCore* core, const FollowCallOptions& follow)
      : node_(core->node()),
        metrics_(core->metrics()),
        gate_(core->gate()),
        follows_(core, follow) {
    Register(&FeedGrpc::Follow);
    Register(&FeedGrpc::ListHours);
    Register(&FeedGrpc::ListChanges);
  }

  // Call it before the server shuts down.
  void EndFollows() { follows_.EndAll(); }

  grpc::ServerWriteReactor<v1::FollowResponse>* Follow(grpc::CallbackServerContext* context,
                                                       const v1::FollowRequest* request) override {
    return follows_.Begin(context, *request);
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
  FollowCalls follows_;
};

}  // namespace carillon
