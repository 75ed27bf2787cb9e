#include "ring/changes/account_import.h"

#include <algorithm>
#include <set>

#include "ring/changes/user_change.h"

namespace carillon {
namespace {

template <typename Map>
Status CheckNoOthers(std::string_view what, const Map& present, const Map& imported) {
  if (imported.empty()) return OkStatus();
  for (const auto& [name, unused] : present) {
    if (imported.contains(name)) continue;
    return FailedPrecondition("the cluster already has the {} '{}', which the backup lacks", what,
                              name);
  }
  return OkStatus();
}

Status ImportUsers(const UserSection& imported, ClusterState* next) {
  std::set<TokenHash> taken;
  for (const auto& [name, user] : next->users.users) {
    for (const auto& [hash, token] : user.tokens) taken.insert(hash);
  }
  for (const auto& [name, user] : imported.users) {
    RETURN_IF_ERROR(CheckUser(name, user));
    const auto [added, is_new] = next->users.users.emplace(name, user);
    if (!is_new) continue;
    // A token names one user. A session may have ended since the backup.
    std::erase_if(added->second.tokens, [&](const auto& token) {
      return IsSession(token.second) || !taken.insert(token.first).second;
    });
    next->users.changed = next->version;
  }
  return next->users.changed == next->version ? CheckChangedUsers(*next) : OkStatus();
}

Status ImportTenants(const TenantSection& imported, ClusterState* next) {
  TenantSection& section = next->tenants;
  std::set<std::string> added;
  for (const auto& [name, document] : imported.tenants) {
    const TenantDocument fresh{.text = document.text, .changed = next->version};
    if (section.tenants.emplace(name, fresh).second) added.insert(name);
  }
  for (const auto& [hash, key] : imported.keys) {
    if (added.contains(key.tenant)) section.keys.emplace(hash, key);
  }
  if (added.empty()) return OkStatus();
  section.changed = next->version;
  if (section.tenants.size() > kMaxRingTenants || section.keys.size() > kMaxRingKeys ||
      SectionBytes(section) > kMaxTenantSectionBytes) {
    return ResourceExhausted("too many tenants: the limit is {} tenants, {} keys, and {} bytes",
                             kMaxRingTenants, kMaxRingKeys, kMaxTenantSectionBytes);
  }
  return Validate(section, next->version);
}

}  // namespace

StatusOr<ClusterState> WithAccountsImported(const ClusterState& state, const UserSection& users,
                                            const TenantSection& tenants, bool merges) {
  if (!merges) {
    RETURN_IF_ERROR(CheckNoOthers("user", state.users.users, users.users));
    RETURN_IF_ERROR(CheckNoOthers("tenant", state.tenants.tenants, tenants.tenants));
  }
  ClusterState next = NextVersionOf(state, "");
  RETURN_IF_ERROR(ImportUsers(users, &next));
  UpdateUserGenerations(state, &next);
  RETURN_IF_ERROR(ImportTenants(tenants, &next));
  next.note = fmt::format("{} users and {} tenants imported",
                          next.users.users.size() - state.users.users.size(),
                          next.tenants.tenants.size() - state.tenants.tenants.size());
  return next;
}

}  // namespace carillon
