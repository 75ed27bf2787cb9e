// The calls that take all users and tenants to a backup, and back.
#include "net/login/password.h"
#include "ring/changes/account_import.h"
#include "server/api/admin_call.h"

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

void ExportAccounts(const AdminCall& call, const v1::ExportAccountsRequest& /*request*/,
                    v1::ExportAccountsResponse* response) {
  const SharedState state = call.state();
  response->set_users(EncodeUserSection(state->users));
  response->set_tenants(EncodeTenantSection(state->tenants));
  call.Finish(OkStatus());
}

void ImportAccounts(const AdminCall& call, const v1::ImportAccountsRequest& request,
                    v1::ImportAccountsResponse* response) {
  auto accounts = DecodeAccounts(request);
  if (!accounts.ok()) return call.Finish(InvalidArgument("{}", Message(accounts.status())));
  const auto change = [all = *std::move(accounts),
                       merges = request.merge()](const ClusterState& state) {
    return WithAccountsImported(state, all.users, all.tenants, merges);
  };
  call.admin.Change(change, call.FinishWithVersion(response));
}

}  // namespace carillon
