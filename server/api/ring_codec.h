#pragma once

#include "carillon/v1/cluster.pb.h"
#include "ring/changes/change_plan.h"
#include "ring/report/cluster_view.h"
#include "ring/report/problem.h"

// Between messages of carillon/v1 and the ring's plain data.
namespace carillon {

void LossesToProto(const ClusterState& state, const std::string& bucket, v1::Bucket* message);
void ToProto(const ClusterState& state, v1::GetClusterStateResponse* message);
void ToProto(const ClusterView& view, v1::GetClusterViewResponse* message);
void ToProto(const ClusterProblems& problems, v1::ProblemList* message);
// Members of `plan` are those of `state`, which it was made from.
void ToProto(const ClusterState& state, const ChangePlan& plan, v1::PlanChangesResponse* message);

// NOT_FOUND names a member that is not there; INVALID_ARGUMENT: a kind that is not known.
StatusOr<StagedChange> FromProto(const ClusterState& state, const v1::StagedChange& change);

}  // namespace carillon
