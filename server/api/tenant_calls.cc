// The calls about tenants and their keys: translation to changes of the cluster state.
#include <algorithm>

#include "ring/changes/tenant_change.h"
#include "server/api/admin_call.h"
#include "server/catalog/bucket_rules.h"

namespace carillon {
namespace {

template <typename Request>
std::optional<StateVersion> ExpectedOf(const Request& request) {
  if (!request.has_expected()) return std::nullopt;
  return StateVersion(request.expected());
}

StatusOr<WriteKeyHash> HashFrom(const std::string& bytes) {
  WriteKeyHash hash{};
  if (bytes.size() != hash.size()) {
    return InvalidArgument("the sha256 of the write key has {} bytes; expected {}", bytes.size(),
                           hash.size());
  }
  std::copy(bytes.begin(), bytes.end(), hash.begin());
  return hash;
}

WriteKeyRecord FromProto(const v1::WriteKey& message) {
  return {.tenant = message.tenant(),
          .label = message.label(),
          .origins = {message.origins().begin(), message.origins().end()},
          .requests_per_second = message.requests_per_second(),
          .created = message.created(),
          .expires = message.expires(),
          .revoked = message.revoked()};
}

void ToProto(const WriteKeyHash& hash, const WriteKeyRecord& key, v1::WriteKey* message) {
  message->set_sha256(hash.data(), hash.size());
  message->set_tenant(key.tenant);
  message->set_label(key.label);
  for (const std::string& origin : key.origins) message->add_origins(origin);
  message->set_requests_per_second(key.requests_per_second);
  message->set_created(key.created);
  message->set_expires(key.expires);
  message->set_revoked(key.revoked);
}

}  // namespace

void ListTenants(const AdminCall& call, const v1::ListTenantsRequest& request,
                 v1::ListTenantsResponse* response) {
  if (call.members != nullptr && !request.collector_status().empty()) {
    // What it says is for people: it gets its tenants in any case.
    (void)call.members->collectors()->Hear(request.collector_status(), SystemClock().Now());
    for (const std::string& status : request.agent_statuses()) {
      (void)call.members->collectors()->Hear(status, SystemClock().Now());
    }
  }
  const SharedState state = call.state();
  const TenantSection& section = state->tenants;
  response->set_cluster_uuid(ToString(state->cluster));
  response->set_generation(state->generation);
  response->set_version(section.changed.value());
  if (request.known_cluster_uuid() == response->cluster_uuid() &&
      request.known_generation() == response->generation() &&
      request.known_version() == response->version()) {
    response->set_unchanged(true);
    return call.Finish(OkStatus());
  }
  for (const auto& [name, document] : section.tenants) {
    v1::Tenant* tenant = response->add_tenants();
    tenant->set_name(name);
    tenant->set_document(document.text);
    tenant->set_changed(document.changed.value());
  }
  for (const auto& [hash, key] : section.keys) ToProto(hash, key, response->add_keys());
  call.Finish(OkStatus());
}

void SetTenant(const AdminCall& call, const v1::SetTenantRequest& request,
               v1::SetTenantResponse* response) {
  call.rpc.Warn(WarningsOfTenantDocument(request.tenant().document()));
  const auto change = [request](const ClusterState& state) {
    const v1::Tenant& tenant = request.tenant();
    return WithTenantSet(state, tenant.name(), tenant.document(), ExpectedOf(request));
  };
  call.admin.Change(change, call.FinishWithVersion(response));
}

StatusOr<ClusterState> RemoveTenant(const ClusterState& state,
                                    const v1::RemoveTenantRequest& request) {
  return WithTenantRemoved(state, request.name(), ExpectedOf(request));
}

StatusOr<ClusterState> CreateKey(const ClusterState& state, const v1::CreateKeyRequest& request) {
  ASSIGN_OR_RETURN(const WriteKeyHash hash, HashFrom(request.key().sha256()));
  return WithKeyAdded(state, hash, FromProto(request.key()));
}

StatusOr<ClusterState> RevokeKey(const ClusterState& state, const v1::RevokeKeyRequest& request) {
  return WithKeyRevoked(state, request.id(), request.forget());
}

}  // namespace carillon
