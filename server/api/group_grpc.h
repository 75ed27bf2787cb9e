#pragma once

#include "carillon/v1/groups.grpc.pb.h"
#include "server/api/unary_call.h"
#include "server/feed/group_service.h"

namespace carillon {

// carillon.v1.GroupService. Threads: gRPC's.
class GroupGrpc final : public v1::GroupService::CallbackService {
 public:
  // All outlive it.
  GroupGrpc(GroupService* groups, Metrics* metrics, AccessGate* gate)
      : groups_(groups), metrics_(metrics), gate_(gate) {}

  grpc::ServerUnaryReactor* TakeBatches(grpc::CallbackServerContext* context,
                                        const v1::TakeBatchesRequest* request,
                                        v1::TakeBatchesResponse* response) override {
    const UnaryCall call("TakeBatches", context, metrics_, gate_, request->group());
    if (call.is_refused()) return call.reactor();
    if (call.trace() != nullptr) call.trace()->SetOpenEnded();  // it waits for events
    if (gate_->CheckNeed(call.caller(), Need::kReadAll, {}).ok()) {
      Take(call, *request, response);
      return call.reactor();
    }
    // Which bucket it is of, its status tells.
    v1::TakeBatchesRequest look;
    look.set_group(request->group());
    groups_->Take(look,
                  [this, call, request, response](const StatusOr<v1::TakeBatchesResponse>& answer) {
                    Status may = answer.status();
                    if (answer.ok()) {
                      may = gate_->CheckAlso(call.visit(), Need::kRead, answer->status().bucket());
                    }
                    if (!may.ok()) return (void)call.Finish(may);
                    Take(call, *request, response);
                  });
    return call.reactor();
  }

 private:
  void Take(const UnaryCall& call, const v1::TakeBatchesRequest& request,
            v1::TakeBatchesResponse* response) {
    groups_->Take(request, [call, response](StatusOr<v1::TakeBatchesResponse> answer) {
      if (answer.ok()) *response = *std::move(answer);
      call.Finish(answer.status());
    });
  }

  GroupService* const groups_;
  Metrics* const metrics_;
  AccessGate* const gate_;
};

}  // namespace carillon
