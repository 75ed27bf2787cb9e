#include "client/admin/catalog.h"

#include <utility>

#include <google/protobuf/stubs/common.h>
#if GOOGLE_PROTOBUF_VERSION < 4022000
#include <google/protobuf/stubs/logging.h>
#endif

#include "carillon/v1/accounts.pb.h"

namespace carillon {

StatusOr<std::unique_ptr<Catalog>> Catalog::Connect(ClientOptions options) {
  ASSIGN_OR_RETURN(auto calls, AdminCalls::Open(options, /*any_member=*/true));
  return std::make_unique<Catalog>(std::move(calls));
}

Catalog::Catalog(std::unique_ptr<AdminCalls> calls) : calls_(std::move(calls)) {}

Catalog::~Catalog() = default;

Status Catalog::CheckUtf8(const google::protobuf::MessageLite& request) {
#if GOOGLE_PROTOBUF_VERSION < 4022000  // later ones log through Abseil, which the program controls
  const google::protobuf::LogSilencer quiet;
#endif
  const std::unique_ptr<google::protobuf::MessageLite> parsed(request.New());
  if (parsed->ParseFromString(request.SerializeAsString())) return OkStatus();
  return InvalidArgument("the request contains a string that is not valid UTF-8");
}

StatusOr<v1::View> Catalog::CreateView(const v1::CreateViewRequest& request) {
  ASSIGN_OR_RETURN(const auto response, Call(request));
  return response.view();
}

StatusOr<v1::View> Catalog::FindView(const std::string& name) {
  ASSIGN_OR_RETURN(const auto response, Call(RequestFor<v1::GetViewRequest>(name)));
  return response.view();
}

StatusOr<v1::Group> Catalog::CreateGroup(const v1::CreateGroupRequest& request) {
  ASSIGN_OR_RETURN(const auto response, Call(request));
  return response.group();
}

StatusOr<std::vector<v1::Group>> Catalog::ListGroups() {
  v1::ListGroupsRequest request;
  request.set_status(true);
  ASSIGN_OR_RETURN(const auto response, Call(request));
  return std::vector(response.groups().begin(), response.groups().end());
}

StatusOr<v1::Group> Catalog::FindGroup(const std::string& name) {
  ASSIGN_OR_RETURN(const auto response, Call(RequestFor<v1::GetGroupRequest>(name)));
  return response.group();
}

Status Catalog::RemoveGroup(const std::string& name) {
  return Call(RequestFor<v1::RemoveGroupRequest>(name)).status();
}

StatusOr<v1::OpenExportResponse> Catalog::OpenExport(const v1::Group& group,
                                                     const std::optional<EpochRange>& range) {
  v1::OpenExportRequest request;
  *request.mutable_group() = group;
  if (range) {
    request.mutable_range()->set_from(range->first.value());
    request.mutable_range()->set_to(range->limit.value());
  }
  return Call(request);
}

StatusOr<v1::ReplaceDictionariesResponse> Catalog::ReplaceDictionaries(
    const v1::ReplaceDictionariesRequest& request) {
  return Call(request);
}

Status Catalog::ReportCopy(const v1::Copy& copy) {
  v1::ReportCopyRequest request;
  *request.mutable_copy() = copy;
  return Call(request).status();
}

StatusOr<std::vector<v1::Copy>> Catalog::ListCopies(const std::string& bucket) {
  v1::ListCopiesRequest request;
  request.set_bucket(bucket);
  ASSIGN_OR_RETURN(const auto response, Call(request));
  return std::vector(response.copies().begin(), response.copies().end());
}

Status Catalog::RemoveCopy(const std::string& name) {
  return Call(RequestFor<v1::RemoveCopyRequest>(name)).status();
}

StatusOr<v1::GetBucketRemovalResponse> Catalog::GetBucketRemoval(const std::string& bucket) {
  return Call(RequestFor<v1::GetBucketRemovalRequest>(bucket));
}

StatusOr<EncodedAccounts> Catalog::ExportAccounts() {
  ASSIGN_OR_RETURN(const auto response, calls_->Call(v1::ExportAccountsRequest()));
  return EncodedAccounts{.users = response.users(), .tenants = response.tenants()};
}

Status Catalog::ImportAccounts(const EncodedAccounts& accounts, bool merges) {
  v1::ImportAccountsRequest request;
  request.set_users(accounts.users);
  request.set_tenants(accounts.tenants);
  request.set_merge(merges);
  return calls_->Call(request).status();
}

}  // namespace carillon
