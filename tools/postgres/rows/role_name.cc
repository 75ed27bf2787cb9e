#include "tools/postgres/rows/role_name.h"

#include <fmt/format.h>

#include "base/hash.h"

namespace carillon::postgres {

std::string RoleOfUser(std::string_view user) {
  constexpr std::size_t kMaxRoleBytes = 63;
  const bool is_reserved = user == "postgres" || user == "public" || user == "none" ||
                           user == "template0" || user == "template1" || user.starts_with("pg_");
  std::string role = fmt::format("{}{}", is_reserved ? "~" : "", user);
  if (role.size() <= kMaxRoleBytes) return role;
  return fmt::format("{:.46}~{:016x}", role, Hash64(user));
}

std::string_view UserOfRole(std::string_view role) {
  return role.substr(role.starts_with('~') ? 1 : 0);
}

}  // namespace carillon::postgres
