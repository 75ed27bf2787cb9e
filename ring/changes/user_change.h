#pragma once

#include <string>
#include <string_view>

#include "ring/state/cluster_state.h"

// Changes of users: from one version of the cluster state to the next. Pure.
//
// A ring that has a user has an admin of everything who can log in: whatever would take the last
// one's right, or the last login of that admin, is FAILED_PRECONDITION. So is every change before
// the ring's upgrade to version 0.2 is finished. NOT_FOUND: no such user. INVALID_ARGUMENT: a
// field. RESOURCE_EXHAUSTED: beyond a limit of user_section.h.
namespace carillon {

// These rules, for a state whose users were changed in another way.
Status CheckChangedUsers(const ClusterState& next);

// ALREADY_EXISTS: there is one of this name.
StatusOr<ClusterState> WithUserCreated(const ClusterState& state, const std::string& name,
                                       const User& user);
StatusOr<ClusterState> WithUserRemoved(const ClusterState& state, const std::string& name);

// It may do so, too. Or: not any more; what is granted on kEveryBucket stays unless it is named.
StatusOr<ClusterState> WithRightsGranted(const ClusterState& state, const std::string& name,
                                         const Grants& grants);
StatusOr<ClusterState> WithRightsRevoked(const ClusterState& state, const std::string& name,
                                         const Grants& grants);

// `password` as of net/login/password.h; empty: none is right any more.
StatusOr<ClusterState> WithPassword(const ClusterState& state, const std::string& name,
                                    const std::string& password);

// ALREADY_EXISTS: the token is somebody's.
StatusOr<ClusterState> WithTokenAdded(const ClusterState& state, const std::string& name,
                                      const TokenHash& hash, const TokenRecord& token);
// The user's token whose hash begins with `id` (KeyIdOf). INVALID_ARGUMENT: more than one does.
StatusOr<ClusterState> WithTokenRemoved(const ClusterState& state, const std::string& name,
                                        std::string_view id);

}  // namespace carillon
