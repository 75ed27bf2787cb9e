#include "server/api/user_service.h"

#include <algorithm>

#include <google/protobuf/repeated_field.h>

#include "net/login/password.h"
#include "ring/changes/user_change.h"
#include "server/api/ring_change_call.h"
#include "server/api/unary_call.h"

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

grpc::ServerUnaryReactor* UserService::ListUsers(grpc::CallbackServerContext* context,
                                                 const v1::ListUsersRequest* /*request*/,
                                                 v1::ListUsersResponse* response) {
  const UnaryCall call("ListUsers", context, metrics_, gate_);
  if (call.is_refused()) return call.reactor();
  const bool sees_all = gate_->CheckNeed(call.caller(), Need::kAdminAll, {}).ok();
  const SharedState state = node_->state();
  for (const auto& [name, user] : state->users.users) {
    if (sees_all || name == call.caller().name) ToProto(name, user, response->add_users());
  }
  return call.Finish(OkStatus());
}

grpc::ServerUnaryReactor* UserService::CreateUser(grpc::CallbackServerContext* context,
                                                  const v1::CreateUserRequest* request,
                                                  v1::CreateUserResponse* response) {
  const UnaryCall call("CreateUser", context, metrics_, gate_, request->user().name());
  if (call.is_refused()) return call.reactor();
  const Status password = CheckStoredPassword(request->user().password());
  if (!password.ok()) return call.Finish(password);
  return ChangeState(
      node_, call, std::nullopt,
      [name = request->user().name(), user = User{.password = request->user().password(),
                                                  .grants = FromProto(request->user().grants())}](
          const ClusterState& state) { return WithUserCreated(state, name, user); },
      response);
}

grpc::ServerUnaryReactor* UserService::RemoveUser(grpc::CallbackServerContext* context,
                                                  const v1::RemoveUserRequest* request,
                                                  v1::RemoveUserResponse* response) {
  const UnaryCall call("RemoveUser", context, metrics_, gate_, request->name());
  if (call.is_refused()) return call.reactor();
  return ChangeState(
      node_, call, std::nullopt,
      [name = request->name()](const ClusterState& state) { return WithUserRemoved(state, name); },
      response);
}

grpc::ServerUnaryReactor* UserService::GrantRights(grpc::CallbackServerContext* context,
                                                   const v1::GrantRightsRequest* request,
                                                   v1::GrantRightsResponse* response) {
  const UnaryCall call("GrantRights", context, metrics_, gate_, request->name());
  if (call.is_refused()) return call.reactor();
  return ChangeState(
      node_, call, std::nullopt,
      [name = request->name(), grants = FromProto(request->grants())](const ClusterState& state) {
        return WithRightsGranted(state, name, grants);
      },
      response);
}

grpc::ServerUnaryReactor* UserService::RevokeRights(grpc::CallbackServerContext* context,
                                                    const v1::RevokeRightsRequest* request,
                                                    v1::RevokeRightsResponse* response) {
  const UnaryCall call("RevokeRights", context, metrics_, gate_, request->name());
  if (call.is_refused()) return call.reactor();
  return ChangeState(
      node_, call, std::nullopt,
      [name = request->name(), grants = FromProto(request->grants())](const ClusterState& state) {
        return WithRightsRevoked(state, name, grants);
      },
      response);
}

grpc::ServerUnaryReactor* UserService::SetPassword(grpc::CallbackServerContext* context,
                                                   const v1::SetPasswordRequest* request,
                                                   v1::SetPasswordResponse* response) {
  const UnaryCall call("SetPassword", context, metrics_, gate_, request->name());
  if (call.is_refused()) return call.reactor();
  const Status password = CheckStoredPassword(request->password());
  if (!password.ok()) return call.Finish(password);
  return ChangeState(
      node_, call, std::nullopt,
      [name = request->name(), password = request->password()](const ClusterState& state) {
        return WithPassword(state, name, password);
      },
      response);
}

grpc::ServerUnaryReactor* UserService::CreateToken(grpc::CallbackServerContext* context,
                                                   const v1::CreateTokenRequest* request,
                                                   v1::CreateTokenResponse* response) {
  const UnaryCall call("CreateToken", context, metrics_, gate_, request->name());
  if (call.is_refused()) return call.reactor();
  const std::string& bytes = request->token().sha256();
  TokenHash hash{};
  if (bytes.size() != hash.size()) {
    return call.Finish(
        InvalidArgument("the sha256 has {} bytes; expected {}", bytes.size(), hash.size()));
  }
  std::copy(bytes.begin(), bytes.end(), hash.begin());
  return ChangeState(
      node_, call, std::nullopt,
      [name = request->name(), hash,
       token = TokenRecord{.note = request->token().note(),
                           .created = request->token().created(),
                           .expires = request->token().expires()}](const ClusterState& state) {
        return WithTokenAdded(state, name, hash, token);
      },
      response);
}

grpc::ServerUnaryReactor* UserService::RevokeToken(grpc::CallbackServerContext* context,
                                                   const v1::RevokeTokenRequest* request,
                                                   v1::RevokeTokenResponse* response) {
  const UnaryCall call("RevokeToken", context, metrics_, gate_, request->name());
  if (call.is_refused()) return call.reactor();
  // A prefix that matches another token too revokes neither (WithTokenRemoved).
  const bool is_logout = call.caller().kind == Caller::Kind::kToken &&
                         HexOf(call.caller().token).starts_with(request->id());
  if (!is_logout) {
    const Status may = gate_->CheckNeed(call.caller(), Need::kSelf, request->name());
    if (!may.ok()) return call.Finish(may);
  }
  return ChangeState(
      node_, call, std::nullopt,
      [name = request->name(), id = request->id()](const ClusterState& state) {
        return WithTokenRemoved(state, name, id);
      },
      response);
}

}  // namespace carillon
