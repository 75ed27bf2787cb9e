#include "client/admin/user_admin.h"

#include <algorithm>

#include "carillon/v1/users.pb.h"
#include "client/admin/admin_calls.h"

namespace carillon {
namespace {

constexpr std::pair<v1::Right, Right> kRights[] = {{v1::RIGHT_READ, Right::kRead},
                                                   {v1::RIGHT_WRITE, Right::kWrite},
                                                   {v1::RIGHT_ADMIN, Right::kAdmin}};

// Adds them to `message`, whose field `grants` they are.
template <typename Message>
void AddGrants(const Grants& grants, Message* message) {
  for (const auto& [bucket, rights] : grants) {
    v1::Grant* grant = message->add_grants();
    grant->set_bucket(bucket);
    for (const auto& [number, right] : kRights) {
      if ((rights & RightsOf(right)) != 0) grant->add_rights(number);
    }
  }
}

ListedUser FromMessage(const v1::User& message) {
  ListedUser listed{.has_password = message.has_password()};
  for (const v1::Grant& grant : message.grants()) {
    Rights& rights = listed.user.grants[grant.bucket()];
    for (const int number : grant.rights()) {
      for (const auto& [known, right] : kRights) rights |= known == number ? RightsOf(right) : 0;
    }
  }
  for (const v1::Token& token : message.tokens()) {
    TokenHash hash{};
    std::copy_n(token.sha256().begin(), std::min(hash.size(), token.sha256().size()), hash.begin());
    listed.user.tokens[hash] = {
        .note = token.note(), .created = token.created(), .expires = token.expires()};
  }
  return listed;
}

class GrpcUserAdmin final : public UserAdmin {
 public:
  explicit GrpcUserAdmin(std::unique_ptr<AdminCalls> calls) : calls_(std::move(calls)) {}

  StatusOr<std::map<std::string, ListedUser>> Users() override {
    ASSIGN_OR_RETURN(const auto response,
                     calls_->Ask<v1::ListUsersResponse>("/carillon.v1.UserService/ListUsers",
                                                        v1::ListUsersRequest()));
    std::map<std::string, ListedUser> users;
    for (const v1::User& user : response.users()) users[user.name()] = FromMessage(user);
    return users;
  }

  StatusOr<StateVersion> Create(const std::string& name, const User& user) override {
    v1::CreateUserRequest request;
    request.mutable_user()->set_name(name);
    request.mutable_user()->set_password(user.password);
    AddGrants(user.grants, request.mutable_user());
    return calls_->Change<v1::CreateUserResponse>("/carillon.v1.UserService/CreateUser", request);
  }

  StatusOr<StateVersion> Remove(const std::string& name) override {
    v1::RemoveUserRequest request;
    request.set_name(name);
    return calls_->Change<v1::RemoveUserResponse>("/carillon.v1.UserService/RemoveUser", request);
  }

  StatusOr<StateVersion> Grant(const std::string& name, const Grants& grants) override {
    v1::GrantRightsRequest request;
    request.set_name(name);
    AddGrants(grants, &request);
    return calls_->Change<v1::GrantRightsResponse>("/carillon.v1.UserService/GrantRights", request);
  }

  StatusOr<StateVersion> Revoke(const std::string& name, const Grants& grants) override {
    v1::RevokeRightsRequest request;
    request.set_name(name);
    AddGrants(grants, &request);
    return calls_->Change<v1::RevokeRightsResponse>("/carillon.v1.UserService/RevokeRights",
                                                    request);
  }

  StatusOr<StateVersion> SetPassword(const std::string& name,
                                     const std::string& password) override {
    v1::SetPasswordRequest request;
    request.set_name(name);
    request.set_password(password);
    return calls_->Change<v1::SetPasswordResponse>("/carillon.v1.UserService/SetPassword", request);
  }

  StatusOr<StateVersion> CreateToken(const std::string& name, const TokenHash& hash,
                                     const TokenRecord& token) override {
    v1::CreateTokenRequest request;
    request.set_name(name);
    request.mutable_token()->set_sha256(hash.data(), hash.size());
    request.mutable_token()->set_note(token.note);
    request.mutable_token()->set_created(token.created);
    request.mutable_token()->set_expires(token.expires);
    return calls_->Change<v1::CreateTokenResponse>("/carillon.v1.UserService/CreateToken", request);
  }

  StatusOr<StateVersion> RevokeToken(const std::string& name, const std::string& id) override {
    v1::RevokeTokenRequest request;
    request.set_name(name);
    request.set_id(id);
    return calls_->Change<v1::RevokeTokenResponse>("/carillon.v1.UserService/RevokeToken", request);
  }

 private:
  const std::unique_ptr<AdminCalls> calls_;
};

}  // namespace

StatusOr<std::unique_ptr<UserAdmin>> UserAdmin::Connect(ClientOptions options) {
  ASSIGN_OR_RETURN(auto calls, AdminCalls::Open(std::move(options)));
  return std::make_unique<GrpcUserAdmin>(std::move(calls));
}

}  // namespace carillon
