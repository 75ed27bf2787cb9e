#pragma once

#include "carillon/v1/accounts.pb.h"
#include "carillon/v1/cluster.pb.h"
#include "carillon/v1/users.pb.h"
#include "server/api/unary_call.h"
#include "server/catalog/node_admin.h"
#include "server/members/member_reports.h"
#include "server/shell/server_core.h"

// The functions that serve ClusterService, UserService, and AccountService. The protos have the
// meaning and the errors of each. They do not use the catalog's threads, so an admin can change the
// ring while the catalog's calls wait for it. Threads: gRPC's.
namespace carillon {

// A call that the gate has admitted. A callback that ends the call keeps a copy.
struct AdminCall {
  UnaryCall rpc;
  NodeAdmin admin;
  ServerCore* core = nullptr;
  MemberReports* members = nullptr;  // null: other members are not asked

  SharedState state() const { return admin.node->state(); }
  void Finish(const Status& status) const { rpc.Finish(status); }

  // A callback that ends the call with the version that a change has made.
  template <typename Response>
  NodeAdmin::Done FinishWithVersion(Response* response) const {
    return [call = rpc, response](const Answer& answer) {
      if (answer.status.ok()) response->set_state_version(answer.version.value());
      const auto* ring = std::get_if<RingAnswer>(&answer.value);
      const bool is_newest = ring != nullptr && ring->state->version == answer.version;
      call.Finish(answer.status, is_newest ? ring->state->note : "");
    };
  }
};

// Each of these computes the next cluster state for one RPC. They are pure, and run again if a
// concurrent change is committed first.
StatusOr<ClusterState> ClearStaged(const ClusterState& state,
                                   const v1::ClearStagedRequest& request);
StatusOr<ClusterState> CommitPlan(const ClusterState& state, const v1::CommitPlanRequest& request);
StatusOr<ClusterState> PauseMoves(const ClusterState& state, const v1::PauseMovesRequest& request);
StatusOr<ClusterState> AbortMoves(const ClusterState& state, const v1::AbortMovesRequest& request);
StatusOr<ClusterState> RemoveTenant(const ClusterState& state,
                                    const v1::RemoveTenantRequest& request);
StatusOr<ClusterState> CreateKey(const ClusterState& state, const v1::CreateKeyRequest& request);
StatusOr<ClusterState> RevokeKey(const ClusterState& state, const v1::RevokeKeyRequest& request);
StatusOr<ClusterState> CreateUser(const ClusterState& state, const v1::CreateUserRequest& request);
StatusOr<ClusterState> RemoveUser(const ClusterState& state, const v1::RemoveUserRequest& request);
StatusOr<ClusterState> GrantRights(const ClusterState& state,
                                   const v1::GrantRightsRequest& request);
StatusOr<ClusterState> RevokeRights(const ClusterState& state,
                                    const v1::RevokeRightsRequest& request);
StatusOr<ClusterState> SetPassword(const ClusterState& state,
                                   const v1::SetPasswordRequest& request);
StatusOr<ClusterState> CreateToken(const ClusterState& state,
                                   const v1::CreateTokenRequest& request);

// These finish `call` once, now or later, and do not block.
void GetClusterState(const AdminCall& call, const v1::GetClusterStateRequest& request,
                     v1::GetClusterStateResponse* response);
void ListBuckets(const AdminCall& call, const v1::ListBucketsRequest& request,
                 v1::ListBucketsResponse* response);
void CreateBucket(const AdminCall& call, const v1::CreateBucketRequest& request,
                  v1::CreateBucketResponse* response);
void SetBucket(const AdminCall& call, const v1::SetBucketRequest& request,
               v1::SetBucketResponse* response);
void RemoveBucket(const AdminCall& call, const v1::RemoveBucketRequest& request,
                  v1::RemoveBucketResponse* response);
void GetMetrics(const AdminCall& call, const v1::GetMetricsRequest& request,
                v1::GetMetricsResponse* response);
void GetActivity(const AdminCall& call, const v1::GetActivityRequest& request,
                 v1::GetActivityResponse* response);
void GetMoveProgress(const AdminCall& call, const v1::GetMoveProgressRequest& request,
                     v1::GetMoveProgressResponse* response);
void GetClusterView(const AdminCall& call, const v1::GetClusterViewRequest& request,
                    v1::GetClusterViewResponse* response);
void StageChange(const AdminCall& call, const v1::StageChangeRequest& request,
                 v1::StageChangeResponse* response);
void ReadmitMember(const AdminCall& call, const v1::ReadmitMemberRequest& request,
                   v1::ReadmitMemberResponse* response);
void CloseLosses(const AdminCall& call, const v1::CloseLossesRequest& request,
                 v1::CloseLossesResponse* response);
void PlanChanges(const AdminCall& call, const v1::PlanChangesRequest& request,
                 v1::PlanChangesResponse* response);
void FinishUpgrade(const AdminCall& call, const v1::FinishUpgradeRequest& request,
                   v1::FinishUpgradeResponse* response);
void ForceRecover(const AdminCall& call, const v1::ForceRecoverRequest& request,
                  v1::ForceRecoverResponse* response);
void RepairNode(const AdminCall& call, const v1::RepairNodeRequest& request,
                v1::RepairNodeResponse* response);
void ListTenants(const AdminCall& call, const v1::ListTenantsRequest& request,
                 v1::ListTenantsResponse* response);
void SetTenant(const AdminCall& call, const v1::SetTenantRequest& request,
               v1::SetTenantResponse* response);
void ListUsers(const AdminCall& call, const v1::ListUsersRequest& request,
               v1::ListUsersResponse* response);
void RevokeToken(const AdminCall& call, const v1::RevokeTokenRequest& request,
                 v1::RevokeTokenResponse* response);
void ExportAccounts(const AdminCall& call, const v1::ExportAccountsRequest& request,
                    v1::ExportAccountsResponse* response);
void ImportAccounts(const AdminCall& call, const v1::ImportAccountsRequest& request,
                    v1::ImportAccountsResponse* response);

}  // namespace carillon
