#pragma once

#include "ring/state/cluster_state.h"

// Users and tenants from a backup: from one version of the cluster state to the next. Pure.
namespace carillon {

// Adds the users and the tenants whose names are free, with their tokens and keys. Nothing that the
// cluster has is changed, so a revoked key stays revoked, and a repeated import adds nothing.
//
// FAILED_PRECONDITION: without `merges`, the cluster has a user or tenant that the import lacks,
// while the import has some; or the rules of user_change.h forbid the users.
// INVALID_ARGUMENT: a field. RESOURCE_EXHAUSTED: beyond a limit of either section.
StatusOr<ClusterState> WithAccountsImported(const ClusterState& state, const UserSection& users,
                                            const TenantSection& tenants, bool merges);

}  // namespace carillon
