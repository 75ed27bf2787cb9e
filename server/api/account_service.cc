#include "server/api/account_service.h"

#include "net/login/password.h"
#include "ring/changes/account_import.h"
#include "server/api/ring_change_call.h"
#include "server/api/unary_call.h"

namespace carillon {
namespace {

struct ImportedAccounts {
  UserSection users;
  TenantSection tenants;
};

StatusOr<ImportedAccounts> DecodeAccounts(const v1::ImportAccountsRequest& request) {
  ImportedAccounts accounts;
  if (!request.users().empty()) {
    ASSIGN_OR_RETURN(accounts.users, DecodeUserSection(request.users()));
  }
  if (!request.tenants().empty()) {
    ASSIGN_OR_RETURN(accounts.tenants, DecodeTenantSection(request.tenants()));
  }
  for (const auto& [name, user] : accounts.users.users) {
    if (!user.password.empty()) RETURN_IF_ERROR(ParseStoredPassword(user.password).status());
  }
  return accounts;
}

}  // namespace

grpc::ServerUnaryReactor* AccountService::ExportAccounts(
    grpc::CallbackServerContext* context, const v1::ExportAccountsRequest* /*request*/,
    v1::ExportAccountsResponse* response) {
  const UnaryCall call("ExportAccounts", context, metrics_, gate_);
  if (call.is_refused()) return call.reactor();
  const SharedState state = node_->state();
  response->set_users(EncodeUserSection(state->users));
  response->set_tenants(EncodeTenantSection(state->tenants));
  return call.Finish(OkStatus());
}

grpc::ServerUnaryReactor* AccountService::ImportAccounts(grpc::CallbackServerContext* context,
                                                         const v1::ImportAccountsRequest* request,
                                                         v1::ImportAccountsResponse* response) {
  const UnaryCall call("ImportAccounts", context, metrics_, gate_);
  if (call.is_refused()) return call.reactor();
  auto accounts = DecodeAccounts(*request);
  if (!accounts.ok()) return call.Finish(InvalidArgument("{}", Message(accounts.status())));
  return ChangeState(
      node_, call, std::nullopt,
      [accounts = *std::move(accounts), merges = request->merge()](const ClusterState& state) {
        return WithAccountsImported(state, accounts.users, accounts.tenants, merges);
      },
      response);
}

}  // namespace carillon
