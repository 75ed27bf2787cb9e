#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "ring/state/cluster_state.h"

// Changes of users: from one version of the cluster state to the next. Pure.
//
// A cluster with users always has an admin of all buckets who can log in. A change that would take
// away the last such admin's permission or last login fails with FAILED_PRECONDITION. NOT_FOUND: no
// such user. INVALID_ARGUMENT: an invalid field. RESOURCE_EXHAUSTED: a limit of user_section.h is
// exceeded. A change of a user's password or permissions removes that user's sessions.
namespace carillon {

// The session of a browser is stored as a token with a reserved note (server/access/session.h).
inline constexpr std::uint64_t kSessionSeconds = std::uint64_t{12} * 3600;
inline constexpr std::size_t kMaxSessionsOfUser = 32;
inline constexpr std::size_t kMaxSessions = 2'000;  // of all users: 160 KB of the cluster state
bool IsSession(const TokenRecord& token);

// The note of a token that `carillon login` has got for a password begins with this.
inline constexpr std::string_view kLoginNote = "carillon login on ";

// Checks the rules at the top of this file, such as that an admin remains, for a state whose users
// were changed by other code.
Status CheckChangedUsers(const ClusterState& next);

// ALREADY_EXISTS: a user has this name.
StatusOr<ClusterState> WithUserCreated(const ClusterState& state, const std::string& name,
                                       const User& user);
StatusOr<ClusterState> WithUserRemoved(const ClusterState& state, const std::string& name);

// These add `grants` to the user's permissions, or revoke them. A grant on kEveryBucket is revoked
// only if `grants` names kEveryBucket.
StatusOr<ClusterState> WithRightsGranted(const ClusterState& state, const std::string& name,
                                         const Grants& grants);
StatusOr<ClusterState> WithRightsRevoked(const ClusterState& state, const std::string& name,
                                         const Grants& grants);

// `password`: a hash as in net/login/password.h; empty disables login by password. Ends the
// logins that the old password has made (kLoginNote), because that password may have leaked.
StatusOr<ClusterState> WithPassword(const ClusterState& state, const std::string& name,
                                    const std::string& password);

// ALREADY_EXISTS: a user already has the token. A user at the limit of tokens loses its oldest
// session.
StatusOr<ClusterState> WithTokenAdded(const ClusterState& state, const std::string& name,
                                      const TokenHash& hash, const TokenRecord& token);
// Removes the user's token whose hash begins with `id` (KeyIdOf). INVALID_ARGUMENT: several match.
StatusOr<ClusterState> WithTokenRemoved(const ClusterState& state, const std::string& name,
                                        std::string_view id);

// Adds a session that begins at `now`, in seconds since 1970. Removes the expired sessions of all
// users, and the oldest session if a limit is reached. FAILED_PRECONDITION: the user's other tokens
// leave no room.
StatusOr<ClusterState> WithSessionAdded(const ClusterState& state, const std::string& name,
                                        const TokenHash& hash, std::uint64_t now);
// NOT_FOUND: the user has no such session.
StatusOr<ClusterState> WithSessionRemoved(const ClusterState& state, const std::string& name,
                                          const TokenHash& hash);

// The version that created a user, which tells it from earlier users of its name. 0: there is no
// such user, or it was created before 0.7.0.
StateVersion GenerationOfUser(const ClusterState& state, const std::string& name);
// Gives the users that `next` adds their generation, and forgets those of removed users.
void UpdateUserGenerations(const ClusterState& before, ClusterState* next);

}  // namespace carillon
