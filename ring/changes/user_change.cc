#include "ring/changes/user_change.h"

#include <algorithm>
#include <functional>
#include <ranges>
#include <span>
#include <vector>

namespace carillon {
namespace {

constexpr char kSessionNote[] = "dashboard session";

// "read+write shop, admin *"
std::string DescribeRights(const Grants& grants) {
  std::string text;
  for (const auto& [bucket, rights] : grants) {
    if (!text.empty()) text += ", ";
    std::string_view before;
    for (const Right right : {Right::kRead, Right::kWrite, Right::kAdmin}) {
      if ((rights & RightsOf(right)) == 0) continue;
      text += fmt::format("{}{}", before, ToString(right));
      before = "+";
    }
    text += " " + bucket;
  }
  return text;
}

Status CheckGrants(const Grants& grants) {
  if (grants.empty()) return InvalidArgument("no permissions were given");
  for (const auto& [bucket, rights] : grants) RETURN_IF_ERROR(CheckGrant(bucket, rights));
  return OkStatus();
}

bool CanLeadOthers(const User& user) {
  const bool can_log_in = !user.password.empty() || !user.tokens.empty();
  return can_log_in && user.May(Right::kAdmin, kEveryBucket);
}

Status NoUser(const std::string& name) {
  return NotFound("no user '{}'", name);
}

// Removes the oldest sessions of `users`, so that at most `limit` remain.
void KeepNewestSessions(std::span<User* const> users, std::size_t limit) {
  struct Session {
    std::uint64_t created;
    User* user;
    TokenHash hash;
  };
  std::vector<Session> sessions;
  for (User* const user : users) {
    for (const auto& [hash, token] : user->tokens) {
      if (IsSession(token)) sessions.push_back({token.created, user, hash});
    }
  }
  std::ranges::stable_sort(sessions, std::greater(), &Session::created);
  for (const Session& old : sessions | std::views::drop(limit)) old.user->tokens.erase(old.hash);
}

// Removes the oldest sessions of `user`, so that at most `limit` remain, and one more token fits.
void MakeRoomForToken(User* user, std::size_t limit) {
  const auto others = static_cast<std::size_t>(
      std::ranges::count_if(user->tokens, [](const auto& one) { return !IsSession(one.second); }));
  const std::size_t room = others < kMaxTokensOfUser ? kMaxTokensOfUser - others - 1 : 0;
  KeepNewestSessions({&user, 1}, std::min(limit, room));
}

// `change` is made to the users of the next version.
template <typename Change>
StatusOr<ClusterState> WithUsersChanged(const ClusterState& state, std::string note,
                                        const Change& change) {
  ClusterState next = NextVersionOf(state, std::move(note));
  next.users.changed = next.version;
  RETURN_IF_ERROR(change(&next.users.users));
  UpdateUserGenerations(state, &next);
  RETURN_IF_ERROR(CheckChangedUsers(next));
  return next;
}

// The same of one that is there.
template <typename Change>
StatusOr<ClusterState> NextOf(const ClusterState& state, const std::string& name, std::string note,
                              const Change& change) {
  return WithUsersChanged(state, std::move(note),
                          [&](std::map<std::string, User>* users) -> Status {
                            const auto found = users->find(name);
                            if (found == users->end()) return NoUser(name);
                            User* const user = &found->second;
                            RETURN_IF_ERROR(change(user));
                            const User& old = state.users.users.at(name);
                            if (user->password != old.password || user->grants != old.grants) {
                              KeepNewestSessions({&user, 1}, 0);
                            }
                            return CheckUser(name, *user);
                          });
}

}  // namespace

bool IsSession(const TokenRecord& token) {
  return token.note == kSessionNote && token.expires == token.created + kSessionSeconds;
}

StateVersion GenerationOfUser(const ClusterState& state, const std::string& name) {
  const auto found = state.user_generations.find(name);
  return found == state.user_generations.end() ? StateVersion() : found->second;
}

void UpdateUserGenerations(const ClusterState& before, ClusterState* next) {
  std::erase_if(next->user_generations,
                [next](const auto& one) { return !next->users.users.contains(one.first); });
  for (const auto& [name, user] : next->users.users) {
    if (!before.users.users.contains(name)) next->user_generations[name] = next->version;
  }
}

Status CheckChangedUsers(const ClusterState& next) {
  const auto& users = next.users.users;
  if (std::none_of(users.begin(), users.end(),
                   [](const auto& one) { return CanLeadOthers(one.second); })) {
    return FailedPrecondition(
        "the cluster would have no admin: one user with a password or a token must be admin of "
        "every bucket");
  }
  if (users.size() > kMaxUsers || SectionBytes(next.users) > kMaxUserSectionBytes) {
    return ResourceExhausted("too many users: the limit is {} users and {} bytes of user data",
                             kMaxUsers, kMaxUserSectionBytes);
  }
  return OkStatus();
}

StatusOr<ClusterState> WithUserCreated(const ClusterState& state, const std::string& name,
                                       const User& user) {
  RETURN_IF_ERROR(CheckUser(name, user));
  return WithUsersChanged(state, fmt::format("user {} created", name),
                          [&](std::map<std::string, User>* users) -> Status {
                            if (users->emplace(name, user).second) return OkStatus();
                            return AlreadyExists("user '{}' exists", name);
                          });
}

StatusOr<ClusterState> WithUserRemoved(const ClusterState& state, const std::string& name) {
  return WithUsersChanged(state, fmt::format("user {} removed", name),
                          [&](std::map<std::string, User>* users) -> Status {
                            return users->erase(name) == 1 ? OkStatus() : NoUser(name);
                          });
}

StatusOr<ClusterState> WithRightsGranted(const ClusterState& state, const std::string& name,
                                         const Grants& grants) {
  RETURN_IF_ERROR(CheckGrants(grants));
  return NextOf(state, name, fmt::format("user {} may {}", name, DescribeRights(grants)),
                [&](User* user) {
                  for (const auto& [bucket, rights] : grants) user->grants[bucket] |= rights;
                  return OkStatus();
                });
}

StatusOr<ClusterState> WithRightsRevoked(const ClusterState& state, const std::string& name,
                                         const Grants& grants) {
  RETURN_IF_ERROR(CheckGrants(grants));
  return NextOf(state, name, fmt::format("user {} may no longer {}", name, DescribeRights(grants)),
                [&](User* user) -> Status {
                  for (const auto& [bucket, rights] : grants) {
                    const auto found = user->grants.find(bucket);
                    if (found == user->grants.end() || (found->second & rights) == 0) {
                      return NotFound("user '{}' has no such grant on '{}'", name, bucket);
                    }
                    found->second = static_cast<Rights>(found->second & ~rights);
                    if (found->second == 0) user->grants.erase(found);
                  }
                  return OkStatus();
                });
}

StatusOr<ClusterState> WithPassword(const ClusterState& state, const std::string& name,
                                    const std::string& password) {
  return NextOf(
      state, name, fmt::format("user {}: password {}", name, password.empty() ? "removed" : "set"),
      [&](User* user) {
        if (user->password != password) {
          std::erase_if(user->tokens,
                        [](const auto& one) { return one.second.note.starts_with(kLoginNote); });
        }
        user->password = password;
        return OkStatus();
      });
}

StatusOr<ClusterState> WithTokenAdded(const ClusterState& state, const std::string& name,
                                      const TokenHash& hash, const TokenRecord& token) {
  if (IsSession(token)) return InvalidArgument("the note '{}' is reserved", token.note);
  for (const auto& [other, user] : state.users.users) {
    if (user.tokens.contains(hash)) return AlreadyExists("token {} already exists", KeyIdOf(hash));
  }
  return NextOf(state, name, fmt::format("user {}: token {} created", name, KeyIdOf(hash)),
                [&](User* user) {
                  MakeRoomForToken(user, kMaxSessionsOfUser);
                  user->tokens[hash] = token;
                  return OkStatus();
                });
}

StatusOr<ClusterState> WithTokenRemoved(const ClusterState& state, const std::string& name,
                                        std::string_view id) {
  return NextOf(
      state, name, fmt::format("user {}: token {} revoked", name, id), [&](User* user) -> Status {
        const auto begins = [&](const auto& one) { return HexOf(one.first).starts_with(id); };
        const auto found = std::count_if(user->tokens.begin(), user->tokens.end(), begins);
        if (found == 0 || id.empty()) return NotFound("'{}' has no token '{}'", name, id);
        if (found > 1) {
          return InvalidArgument("the prefix '{}' matches more than one token", id);
        }
        std::erase_if(user->tokens, begins);
        return OkStatus();
      });
}

StatusOr<ClusterState> WithSessionAdded(const ClusterState& state, const std::string& name,
                                        const TokenHash& hash, std::uint64_t now) {
  const auto add = [&](std::map<std::string, User>* users) -> Status {
    if (!users->contains(name)) return NoUser(name);
    std::vector<User*> all;
    for (User& user : *users | std::views::values) {
      std::erase_if(user.tokens, [now](const auto& one) {
        return IsSession(one.second) && one.second.expires <= now;
      });
      all.push_back(&user);
    }
    User* const user = &users->at(name);
    MakeRoomForToken(user, kMaxSessionsOfUser - 1);
    KeepNewestSessions(all, kMaxSessions - 1);
    if (user->tokens.size() >= kMaxTokensOfUser) {
      return FailedPrecondition("user '{}' has {} tokens, and a session needs one more: revoke one",
                                name, kMaxTokensOfUser);
    }
    user->tokens[hash] = {.note = kSessionNote, .created = now, .expires = now + kSessionSeconds};
    return OkStatus();
  };
  return WithUsersChanged(state, fmt::format("user {} logged in", name), add);
}

StatusOr<ClusterState> WithSessionRemoved(const ClusterState& state, const std::string& name,
                                          const TokenHash& hash) {
  return NextOf(state, name, fmt::format("user {} logged out", name), [&](User* user) -> Status {
    return user->tokens.erase(hash) == 1 ? OkStatus() : NotFound("'{}' has no such session", name);
  });
}

}  // namespace carillon
