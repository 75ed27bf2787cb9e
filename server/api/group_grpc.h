#pragma once

#include "carillon/v1/groups.grpc.pb.h"
#include "server/api/bounded_service.h"
#include "server/api/unary_call.h"
#include "server/catalog/take_batches.h"
#include "server/feed/group_service.h"

namespace carillon {

// carillon.v1.GroupService. Threads: gRPC's.
class GroupGrpc final : public BoundedService<v1::GroupService> {
 public:
  // All arguments must outlive this object.
  GroupGrpc(GroupService* groups, Metrics* metrics, AccessGate* gate)
      : groups_(groups), metrics_(metrics), gate_(gate) {
    Register(&GroupGrpc::TakeBatches);
  }

  grpc::ServerUnaryReactor* TakeBatches(grpc::CallbackServerContext* context,
                                        const v1::TakeBatchesRequest* request,
                                        v1::TakeBatchesResponse* response) override {
    const UnaryCall call("TakeBatches", context, metrics_, gate_, request->group());
    if (call.is_refused()) return call.reactor();
    TakeBatchesAs(gate_, call.visit(), std::bind_front(&GroupService::Take, groups_), *request,
                  [call, response](StatusOr<v1::TakeBatchesResponse> answer) {
                    if (answer.ok()) *response = *std::move(answer);
                    call.Finish(answer.status());
                  });
    return call.reactor();
  }

 private:
  GroupService* const groups_;
  Metrics* const metrics_;
  AccessGate* const gate_;
};

}  // namespace carillon
