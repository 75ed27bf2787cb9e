#pragma once

#include "ring/state/cluster_state.h"

// Computes the cluster state that results from importing the users and tenants of a backup. Pure.
namespace carillon {

// Returns the next cluster state with the users and tenants of a backup whose names are free, and
// their tokens and keys. Nothing that the cluster has is changed, so a revoked key stays revoked,
// and a repeated import adds nothing.
//
// FAILED_PRECONDITION: `merges` is false, and the backup has users but lacks one that the cluster
// has (likewise for tenants); or the users break a rule of user_change.h. INVALID_ARGUMENT: an
// invalid field. RESOURCE_EXHAUSTED: a limit on users or tenants is exceeded.
StatusOr<ClusterState> WithAccountsImported(const ClusterState& state, const UserSection& users,
                                            const TenantSection& tenants, bool merges);

}  // namespace carillon
