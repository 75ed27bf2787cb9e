#include "client/admin/accounts.h"

#include "carillon/v1/accounts.pb.h"
#include "client/admin/admin_calls.h"

namespace carillon {

Accounts::Accounts(std::unique_ptr<AdminCalls> calls) : calls_(std::move(calls)) {}
Accounts::~Accounts() = default;

StatusOr<std::unique_ptr<Accounts>> Accounts::Connect(ClientOptions options) {
  ASSIGN_OR_RETURN(auto calls, AdminCalls::Open(std::move(options), /*any_member=*/true));
  return std::unique_ptr<Accounts>(new Accounts(std::move(calls)));
}

StatusOr<EncodedAccounts> Accounts::Export() {
  ASSIGN_OR_RETURN(const auto response, calls_->Call(v1::ExportAccountsRequest()));
  return EncodedAccounts{.users = response.users(), .tenants = response.tenants()};
}

Status Accounts::Import(const EncodedAccounts& accounts, bool merges) {
  v1::ImportAccountsRequest request;
  request.set_users(accounts.users);
  request.set_tenants(accounts.tenants);
  request.set_merge(merges);
  return calls_->Call(request).status();
}

}  // namespace carillon
