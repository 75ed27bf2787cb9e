#pragma once

#include <map>
#include <memory>
#include <string>

#include "base/status.h"
#include "client/client.h"
#include "ring/state/user_section.h"

namespace carillon {

struct ListedUser {
  User user;  // without its password
  bool has_password = false;
};

// Users of a ring, as an admin sees and changes them (docs/operating/USERS.md).
// Looking and changing are tried as by ClusterAdmin. Errors: as of ring/changes/user_change.h.
// UNIMPLEMENTED: a node of version 0.1. Threads: any.
class UserAdmin {
 public:
  // Connects lazily. INVALID_ARGUMENT: a bad endpoint.
  static StatusOr<std::unique_ptr<UserAdmin>> Connect(ClientOptions options);
  virtual ~UserAdmin() = default;

  // By name; to whoever is no admin, itself.
  virtual StatusOr<std::map<std::string, ListedUser>> Users() = 0;

  // Each returns the version of the cluster state it made. `password`: as of net/login/password.h;
  // the password itself stays here.
  virtual StatusOr<StateVersion> Create(const std::string& name, const User& user) = 0;
  virtual StatusOr<StateVersion> Remove(const std::string& name) = 0;
  virtual StatusOr<StateVersion> Grant(const std::string& name, const Grants& grants) = 0;
  virtual StatusOr<StateVersion> Revoke(const std::string& name, const Grants& grants) = 0;
  virtual StatusOr<StateVersion> SetPassword(const std::string& name,
                                             const std::string& password) = 0;
  virtual StatusOr<StateVersion> CreateToken(const std::string& name, const TokenHash& hash,
                                             const TokenRecord& token) = 0;
  virtual StatusOr<StateVersion> RevokeToken(const std::string& name, const std::string& id) = 0;
};

}  // namespace carillon
