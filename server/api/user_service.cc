// The calls about users, their rights, and their tokens.
#include <algorithm>

#include <google/protobuf/repeated_field.h>

#include "net/login/password.h"
#include "ring/changes/user_change.h"
#include "server/api/admin_call.h"

namespace carillon {
namespace {

constexpr std::pair<v1::Right, Right> kRights[] = {{v1::RIGHT_READ, Right::kRead},
                                                   {v1::RIGHT_WRITE, Right::kWrite},
                                                   {v1::RIGHT_ADMIN, Right::kAdmin}};

// What is not known is no right: CheckGrant refuses a grant without any.
Grants FromProto(const google::protobuf::RepeatedPtrField<v1::Grant>& messages) {
  Grants grants;
  for (const v1::Grant& message : messages) {
    Rights& rights = grants[message.bucket()];
    for (const int wanted : message.rights()) {
      for (const auto& [number, right] : kRights) rights |= number == wanted ? RightsOf(right) : 0;
    }
  }
  return grants;
}

void ToProto(const std::string& name, const User& user, v1::User* message) {
  message->set_name(name);
  message->set_has_password(!user.password.empty());
  for (const auto& [bucket, rights] : user.grants) {
    v1::Grant* grant = message->add_grants();
    grant->set_bucket(bucket);
    for (const auto& [number, right] : kRights) {
      if ((rights & RightsOf(right)) != 0) grant->add_rights(number);
    }
  }
  for (const auto& [hash, record] : user.tokens) {
    v1::Token* token = message->add_tokens();
    token->set_sha256(hash.data(), hash.size());
    token->set_note(record.note);
    token->set_created(record.created);
    token->set_expires(record.expires);
  }
}

// Empty is one that nobody can log in with.
Status CheckStoredPassword(const std::string& text) {
  return text.empty() ? OkStatus() : ParseStoredPassword(text).status();
}

}  // namespace

void ListUsers(const AdminCall& call, const v1::ListUsersRequest& /*request*/,
               v1::ListUsersResponse* response) {
  // UNAVAILABLE: the caller has the permission, but a node that is cut off refuses changes.
  const Status admin = call.core->gate()->CheckNeed(call.rpc.caller(), Need::kAdminAll, {});
  const bool sees_all = admin.ok() || admin.code() == StatusCode::kUnavailable;
  const SharedState state = call.state();
  for (const auto& [name, user] : state->users.users) {
    if (sees_all || name == call.rpc.caller().name) ToProto(name, user, response->add_users());
  }
  call.Finish(OkStatus());
}

StatusOr<ClusterState> CreateUser(const ClusterState& state, const v1::CreateUserRequest& request) {
  const v1::User& user = request.user();
  RETURN_IF_ERROR(CheckStoredPassword(user.password()));
  return WithUserCreated(state, user.name(),
                         {.password = user.password(), .grants = FromProto(user.grants())});
}

StatusOr<ClusterState> RemoveUser(const ClusterState& state, const v1::RemoveUserRequest& request) {
  return WithUserRemoved(state, request.name());
}

StatusOr<ClusterState> GrantRights(const ClusterState& state,
                                   const v1::GrantRightsRequest& request) {
  return WithRightsGranted(state, request.name(), FromProto(request.grants()));
}

StatusOr<ClusterState> RevokeRights(const ClusterState& state,
                                    const v1::RevokeRightsRequest& request) {
  return WithRightsRevoked(state, request.name(), FromProto(request.grants()));
}

StatusOr<ClusterState> SetPassword(const ClusterState& state,
                                   const v1::SetPasswordRequest& request) {
  RETURN_IF_ERROR(CheckStoredPassword(request.password()));
  return WithPassword(state, request.name(), request.password());
}

StatusOr<ClusterState> CreateToken(const ClusterState& state,
                                   const v1::CreateTokenRequest& request) {
  const v1::Token& token = request.token();
  TokenHash hash{};
  if (token.sha256().size() != hash.size()) {
    return InvalidArgument("the sha256 has {} bytes; expected {}", token.sha256().size(),
                           hash.size());
  }
  std::ranges::copy(token.sha256(), hash.begin());
  return WithTokenAdded(
      state, request.name(), hash,
      {.note = token.note(), .created = token.created(), .expires = token.expires()});
}

void RevokeToken(const AdminCall& call, const v1::RevokeTokenRequest& request,
                 v1::RevokeTokenResponse* response) {
  // A prefix that matches another token too revokes neither (WithTokenRemoved).
  const bool is_logout = call.rpc.caller().kind == Caller::Kind::kToken &&
                         HexOf(call.rpc.caller().token).starts_with(request.id());
  if (!is_logout) {
    const Status may = call.core->gate()->CheckNeed(call.rpc.caller(), Need::kSelf, request.name());
    if (!may.ok()) return call.Finish(may);
  }
  const auto change = [request](const ClusterState& state) {
    return WithTokenRemoved(state, request.name(), request.id());
  };
  call.admin.Change(change, call.FinishWithVersion(response));
}

}  // namespace carillon
