#pragma once

#include "carillon/v1/accounts.grpc.pb.h"
#include "server/access/access_gate.h"
#include "server/shell/metrics.h"
#include "server/shell/node_loop.h"

namespace carillon {

// carillon.v1.AccountService: all users and tenants, out to a backup and back. Threads: gRPC's.
class AccountService final : public v1::AccountService::CallbackService {
 public:
  // All outlive the service.
  AccountService(NodeLoop* node, Metrics* metrics, AccessGate* gate)
      : node_(node), metrics_(metrics), gate_(gate) {}

  grpc::ServerUnaryReactor* ExportAccounts(grpc::CallbackServerContext* context,
                                           const v1::ExportAccountsRequest* request,
                                           v1::ExportAccountsResponse* response) override;
  grpc::ServerUnaryReactor* ImportAccounts(grpc::CallbackServerContext* context,
                                           const v1::ImportAccountsRequest* request,
                                           v1::ImportAccountsResponse* response) override;

 private:
  NodeLoop* const node_;
  Metrics* const metrics_;
  AccessGate* const gate_;
};

}  // namespace carillon
