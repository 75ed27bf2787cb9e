#include "client/admin/catalog.h"

#include <utility>

#include <google/protobuf/stubs/logging.h>
#include <google/protobuf/util/json_util.h>

#include "base/chunk/chunk_codec.h"
#include "base/model/epoch_set.h"
#include "client/admin/admin_calls.h"

namespace carillon {
namespace {

template <typename Request>
Request RequestFor(const std::string& name) {
  Request request;
  request.set_name(name);
  return request;
}

bool IsOlderNode(const Status& status) {
  return status.code() == StatusCode::kUnimplemented;
}

// The definition `name` as 0.2.0 stores it: the fields of its JSON are those of the message.
// Returns `refusal` if there is not exactly one, because only the node may choose among several.
template <typename Message>
StatusOr<Message> ReadStoredDefinition(const ClientOptions& options, const std::string& type,
                                       const std::string& name, const Status& refusal) {
  const std::string bucket = type + "s";
  ASSIGN_OR_RETURN(const std::unique_ptr<Client> client, Client::Connect(options));
  const StatusOr<SecondsPage> page =
      client->ListSeconds({.bucket = bucket,
                           .range = EpochsFrom(0, 1),
                           .filter = {.dc = "1", .type = type, .subtype = name}});
  if (!page.ok() || page->seconds.size() != 1 || page->seconds[0].chunks.size() != 1) {
    return refusal;
  }
  ASSIGN_OR_RETURN(const Bytes value, client->GetChunk(bucket, page->seconds[0].chunks[0].key));
  ASSIGN_OR_RETURN(const Bytes line, DecodeChunkValue(value));
  Message message;
  if (!google::protobuf::util::JsonStringToMessage(line, &message).ok()) return refusal;
  return message;
}

}  // namespace

StatusOr<std::unique_ptr<Catalog>> Catalog::Connect(ClientOptions options) {
  ASSIGN_OR_RETURN(auto calls, AdminCalls::Open(options, /*any_member=*/true));
  return std::unique_ptr<Catalog>(new Catalog(std::move(options), std::move(calls)));
}

Catalog::Catalog(ClientOptions options, std::unique_ptr<AdminCalls> calls)
    : options_(std::move(options)), calls_(std::move(calls)) {}

Catalog::~Catalog() = default;

template <typename Response, typename Request>
StatusOr<Response> Catalog::Ask(const char* method, const Request& request) {
  {
    const google::protobuf::LogSilencer quiet;
    if (!Request().ParseFromString(request.SerializeAsString())) {
      return InvalidArgument("the request contains a string that is not valid UTF-8");
    }
  }
  StatusOr<Response> response = calls_->Ask<Response>(method, request);
  if (!IsOlderNode(response.status())) return response;
  return Unimplemented(
      "the node is older than 0.3.0 and cannot manage views, hooks, groups, or exports: upgrade "
      "the node, or use the carillon command of its version");
}

StatusOr<v1::View> Catalog::CreateView(const v1::CreateViewRequest& request) {
  ASSIGN_OR_RETURN(const auto response,
                   Ask<v1::CreateViewResponse>("/carillon.v1.CatalogService/CreateView", request));
  return response.view();
}

StatusOr<std::vector<v1::View>> Catalog::ListViews(const std::string& bucket) {
  v1::ListViewsRequest request;
  request.set_bucket(bucket);
  ASSIGN_OR_RETURN(const auto response,
                   Ask<v1::ListViewsResponse>("/carillon.v1.CatalogService/ListViews", request));
  return std::vector(response.views().begin(), response.views().end());
}

StatusOr<v1::View> Catalog::FindView(const std::string& name) {
  const auto response = Ask<v1::GetViewResponse>("/carillon.v1.CatalogService/GetView",
                                                 RequestFor<v1::GetViewRequest>(name));
  if (response.ok()) return response->view();
  if (!IsOlderNode(response.status())) return response.status();
  return ReadStoredDefinition<v1::View>(options_, "view", name, response.status());
}

StatusOr<v1::View> Catalog::ViewStatus(const std::string& name) {
  auto request = RequestFor<v1::GetViewRequest>(name);
  request.set_status(true);
  ASSIGN_OR_RETURN(const auto response,
                   Ask<v1::GetViewResponse>("/carillon.v1.CatalogService/GetView", request));
  return response.view();
}

Status Catalog::RemoveView(const std::string& name) {
  return Ask<v1::RemoveViewResponse>("/carillon.v1.CatalogService/RemoveView",
                                     RequestFor<v1::RemoveViewRequest>(name))
      .status();
}

StatusOr<v1::Hook> Catalog::CreateHook(const v1::CreateHookRequest& request) {
  ASSIGN_OR_RETURN(const auto response,
                   Ask<v1::CreateHookResponse>("/carillon.v1.CatalogService/CreateHook", request));
  return response.hook();
}

StatusOr<std::vector<v1::Hook>> Catalog::ListHooks(bool with_status) {
  v1::ListHooksRequest request;
  request.set_status(with_status);
  ASSIGN_OR_RETURN(const auto response,
                   Ask<v1::ListHooksResponse>("/carillon.v1.CatalogService/ListHooks", request));
  return std::vector(response.hooks().begin(), response.hooks().end());
}

Status Catalog::ReplayHook(const std::string& name, const EpochRange& range) {
  auto request = RequestFor<v1::ReplayHookRequest>(name);
  request.set_from(range.first.value());
  request.set_to(range.limit.value());
  return Ask<v1::ReplayHookResponse>("/carillon.v1.CatalogService/ReplayHook", request).status();
}

Status Catalog::RemoveHook(const std::string& name) {
  return Ask<v1::RemoveHookResponse>("/carillon.v1.CatalogService/RemoveHook",
                                     RequestFor<v1::RemoveHookRequest>(name))
      .status();
}

StatusOr<v1::Alert> Catalog::CreateAlert(const v1::CreateAlertRequest& request) {
  ASSIGN_OR_RETURN(const auto response, Ask<v1::CreateAlertResponse>(
                                            "/carillon.v1.CatalogService/CreateAlert", request));
  return response.alert();
}

StatusOr<std::vector<v1::Alert>> Catalog::ListAlerts() {
  v1::ListAlertsRequest request;
  request.set_status(true);
  ASSIGN_OR_RETURN(const auto response,
                   Ask<v1::ListAlertsResponse>("/carillon.v1.CatalogService/ListAlerts", request));
  return std::vector(response.alerts().begin(), response.alerts().end());
}

StatusOr<v1::Alert> Catalog::AlertStatus(const std::string& name) {
  auto request = RequestFor<v1::GetAlertRequest>(name);
  request.set_status(true);
  ASSIGN_OR_RETURN(const auto response,
                   Ask<v1::GetAlertResponse>("/carillon.v1.CatalogService/GetAlert", request));
  return response.alert();
}

StatusOr<v1::TestAlertResponse> Catalog::TestAlert(const v1::TestAlertRequest& request) {
  return Ask<v1::TestAlertResponse>("/carillon.v1.CatalogService/TestAlert", request);
}

Status Catalog::RemoveAlert(const std::string& name) {
  return Ask<v1::RemoveAlertResponse>("/carillon.v1.CatalogService/RemoveAlert",
                                      RequestFor<v1::RemoveAlertRequest>(name))
      .status();
}

StatusOr<v1::Group> Catalog::CreateGroup(const v1::CreateGroupRequest& request) {
  ASSIGN_OR_RETURN(const auto response, Ask<v1::CreateGroupResponse>(
                                            "/carillon.v1.CatalogService/CreateGroup", request));
  return response.group();
}

StatusOr<std::vector<v1::Group>> Catalog::ListGroups() {
  v1::ListGroupsRequest request;
  request.set_status(true);
  ASSIGN_OR_RETURN(const auto response,
                   Ask<v1::ListGroupsResponse>("/carillon.v1.CatalogService/ListGroups", request));
  return std::vector(response.groups().begin(), response.groups().end());
}

StatusOr<v1::Group> Catalog::FindGroup(const std::string& name) {
  const auto response = Ask<v1::GetGroupResponse>("/carillon.v1.CatalogService/GetGroup",
                                                  RequestFor<v1::GetGroupRequest>(name));
  if (response.ok()) return response->group();
  if (!IsOlderNode(response.status())) return response.status();
  return ReadStoredDefinition<v1::Group>(options_, "group", name, response.status());
}

StatusOr<v1::Group> Catalog::GroupStatus(const std::string& name) {
  auto request = RequestFor<v1::GetGroupRequest>(name);
  request.set_status(true);
  ASSIGN_OR_RETURN(const auto response,
                   Ask<v1::GetGroupResponse>("/carillon.v1.CatalogService/GetGroup", request));
  return response.group();
}

Status Catalog::ResetGroup(const std::string& name, Epoch to) {
  auto request = RequestFor<v1::ResetGroupRequest>(name);
  request.set_to(to.value());
  return Ask<v1::ResetGroupResponse>("/carillon.v1.CatalogService/ResetGroup", request).status();
}

Status Catalog::RemoveGroup(const std::string& name) {
  return Ask<v1::RemoveGroupResponse>("/carillon.v1.CatalogService/RemoveGroup",
                                      RequestFor<v1::RemoveGroupRequest>(name))
      .status();
}

StatusOr<v1::OpenExportResponse> Catalog::OpenExport(const v1::Group& group,
                                                     const std::optional<EpochRange>& range) {
  v1::OpenExportRequest request;
  *request.mutable_group() = group;
  if (range) {
    request.mutable_range()->set_from(range->first.value());
    request.mutable_range()->set_to(range->limit.value());
  }
  auto response = Ask<v1::OpenExportResponse>("/carillon.v1.CatalogService/OpenExport", request);
  if (!IsOlderNode(response.status()) || range) return response;
  v1::OpenExportResponse stored;
  ASSIGN_OR_RETURN(
      *stored.mutable_group(),
      ReadStoredDefinition<v1::Group>(options_, "group", group.name(), response.status()));
  if (stored.group().since() > kMaxEpoch) return response;  // it gets only ranges
  return stored;
}

StatusOr<v1::ListDictionariesResponse> Catalog::ListDictionaries(const std::string& bucket) {
  v1::ListDictionariesRequest request;
  request.set_bucket(bucket);
  return Ask<v1::ListDictionariesResponse>("/carillon.v1.CatalogService/ListDictionaries", request);
}

StatusOr<v1::ReplaceDictionariesResponse> Catalog::ReplaceDictionaries(
    const v1::ReplaceDictionariesRequest& request) {
  return Ask<v1::ReplaceDictionariesResponse>("/carillon.v1.CatalogService/ReplaceDictionaries",
                                              request);
}

StatusOr<v1::RemoveDictionariesResponse> Catalog::RemoveDictionaries(
    const v1::RemoveDictionariesRequest& request) {
  return Ask<v1::RemoveDictionariesResponse>("/carillon.v1.CatalogService/RemoveDictionaries",
                                             request);
}

Status Catalog::ReportCopy(const v1::Copy& copy) {
  v1::ReportCopyRequest request;
  *request.mutable_copy() = copy;
  return Ask<v1::ReportCopyResponse>("/carillon.v1.CatalogService/ReportCopy", request).status();
}

StatusOr<std::vector<v1::Copy>> Catalog::ListCopies(const std::string& bucket) {
  v1::ListCopiesRequest request;
  request.set_bucket(bucket);
  ASSIGN_OR_RETURN(const auto response,
                   Ask<v1::ListCopiesResponse>("/carillon.v1.CatalogService/ListCopies", request));
  return std::vector(response.copies().begin(), response.copies().end());
}

Status Catalog::RemoveCopy(const std::string& name) {
  return Ask<v1::RemoveCopyResponse>("/carillon.v1.CatalogService/RemoveCopy",
                                     RequestFor<v1::RemoveCopyRequest>(name))
      .status();
}

StatusOr<v1::GetBucketRemovalResponse> Catalog::GetBucketRemoval(const std::string& bucket) {
  return Ask<v1::GetBucketRemovalResponse>("/carillon.v1.CatalogService/GetBucketRemoval",
                                           RequestFor<v1::GetBucketRemovalRequest>(bucket));
}

}  // namespace carillon
