// The calls about the ring: translation to the node's inputs, and of its answers.
#include <fmt/ranges.h>

#include "base/random.h"
#include "ring/changes/bucket_change.h"
#include "ring/changes/change_plan.h"
#include "ring/changes/readmission.h"
#include "ring/changes/ring_upgrade.h"
#include "ring/changes/staged_order.h"
#include "ring/changes/staging.h"
#include "server/api/cluster_service.h"
#include "server/api/ring_change_call.h"
#include "server/api/ring_codec.h"
#include "server/api/unary_call.h"
#include "server/catalog/bucket_checks.h"
#include "server/node/node.h"
#include "server/node/node_view.h"

namespace carillon {

grpc::ServerUnaryReactor* ClusterService::GetClusterView(grpc::CallbackServerContext* context,
                                                         const v1::GetClusterViewRequest* request,
                                                         v1::GetClusterViewResponse* response) {
  const UnaryCall call("GetClusterView", context, metrics_, gate_);
  if (call.is_refused()) return call.reactor();
  ClusterView view;
  node_->Look(
      [&](const Node& node) { view = ViewOf(node, SystemClock().Now(), request->history()); });
  ToProto(view, response);
  if (!request->with_problems() || members_ == nullptr) return call.Finish(OkStatus());
  if (call.trace() != nullptr) call.trace()->SetOpenEnded();  // a member that hangs is reported
  members_->AskProblems(call.AnswerBy(), [call, response](const ClusterProblems& problems) {
    ToProto(problems, response->mutable_problem_list());
    call.Finish(OkStatus());
  });
  return call.reactor();
}

grpc::ServerUnaryReactor* ClusterService::ReadmitMember(grpc::CallbackServerContext* context,
                                                        const v1::ReadmitMemberRequest* request,
                                                        v1::ReadmitMemberResponse* response) {
  const UnaryCall call("ReadmitMember", context, metrics_, gate_);
  if (call.is_refused()) return call.reactor();
  PlanFacts facts;
  node_->Look([&](const Node& node) { facts = PlanFactsOf(node); });
  facts.accept_loss = request->accept_loss();
  // By its id: of a successor that joins meanwhile, `facts` would not know that it is alive.
  const StatusOr<NodeId> member = FindMemberNamed(*node_->state(), request->node());
  if (!member.ok()) return call.Finish(member.status());
  return ChangeState(
      node_, call, std::nullopt,
      [member = *member, facts](const ClusterState& state) {
        return WithVacated(state, member, facts);
      },
      response);
}

grpc::ServerUnaryReactor* ClusterService::StageChange(grpc::CallbackServerContext* context,
                                                      const v1::StageChangeRequest* request,
                                                      v1::StageChangeResponse* response) {
  const UnaryCall call("StageChange", context, metrics_, gate_);
  if (call.is_refused()) return call.reactor();
  std::optional<StateVersion> expected;
  if (request->expected_version() != 0) expected = StateVersion(request->expected_version());
  ClusterView view;
  node_->Look([&](const Node& node) { view = ViewOf(node, SystemClock().Now(), 0); });
  return ChangeState(
      node_, call, expected,
      [wanted = request->change(),
       dead = DeadMembersOf(view)](const ClusterState& state) -> StatusOr<ClusterState> {
        ASSIGN_OR_RETURN(const StagedChange change, FromProto(state, wanted));
        return WithOrder(state, change, dead);
      },
      response);
}

grpc::ServerUnaryReactor* ClusterService::ClearStaged(grpc::CallbackServerContext* context,
                                                      const v1::ClearStagedRequest* /*request*/,
                                                      v1::ClearStagedResponse* response) {
  const UnaryCall call("ClearStaged", context, metrics_, gate_);
  if (call.is_refused()) return call.reactor();
  return ChangeState(node_, call, std::nullopt, WithStagedCleared, response);
}

grpc::ServerUnaryReactor* ClusterService::PlanChanges(grpc::CallbackServerContext* context,
                                                      const v1::PlanChangesRequest* request,
                                                      v1::PlanChangesResponse* response) {
  const UnaryCall call("PlanChanges", context, metrics_, gate_);
  if (call.is_refused()) return call.reactor();
  const RequestId id = node_->NewRequest();
  PlanInput input{.request = id, .id = RandomUuid(), .save = !request->look(), .facts = {}};
  input.deadline = call.AnswerBy();
  node_->Look([&](const Node& node) { input.facts = PlanFactsOf(node); });
  input.facts.accept_loss = request->accept_loss();
  if (input.save) response->set_plan_id(ToString(input.id));
  node_->Ask(id, std::move(input), [call, response](const Answer& answer) {
    if (const auto* ring = std::get_if<RingAnswer>(&answer.value)) {
      ToProto(*ring->state, *ring->plan, response);
    }
    call.Finish(answer.status);
  });
  return call.reactor();
}

grpc::ServerUnaryReactor* ClusterService::CommitPlan(grpc::CallbackServerContext* context,
                                                     const v1::CommitPlanRequest* request,
                                                     v1::CommitPlanResponse* response) {
  const UnaryCall call("CommitPlan", context, metrics_, gate_);
  if (call.is_refused()) return call.reactor();
  return ChangeState(
      node_, call, std::nullopt,
      [plan = request->plan_id()](const ClusterState& state) { return WithPlanNamed(state, plan); },
      response);
}

grpc::ServerUnaryReactor* ClusterService::PauseMoves(grpc::CallbackServerContext* context,
                                                     const v1::PauseMovesRequest* request,
                                                     v1::PauseMovesResponse* response) {
  const UnaryCall call("PauseMoves", context, metrics_, gate_);
  if (call.is_refused()) return call.reactor();
  return ChangeState(
      node_, call, std::nullopt,
      [pause = request->pause()](const ClusterState& state) { return WithPaused(state, pause); },
      response);
}

grpc::ServerUnaryReactor* ClusterService::AbortMoves(grpc::CallbackServerContext* context,
                                                     const v1::AbortMovesRequest* /*request*/,
                                                     v1::AbortMovesResponse* response) {
  const UnaryCall call("AbortMoves", context, metrics_, gate_);
  if (call.is_refused()) return call.reactor();
  return ChangeState(node_, call, std::nullopt, WithAborted, response);
}

grpc::ServerUnaryReactor* ClusterService::ForceRecover(grpc::CallbackServerContext* context,
                                                       const v1::ForceRecoverRequest* request,
                                                       v1::ForceRecoverResponse* response) {
  const UnaryCall call("ForceRecover", context, metrics_, gate_);
  if (call.is_refused()) return call.reactor();
  if (request->survivors().empty()) return call.Finish(InvalidArgument("no survivor is named"));
  const RequestId id = node_->NewRequest();
  RecoverInput input{.request = id, .survivors = {}, .change = RandomUuid()};
  const SharedState state = node_->state();
  for (const std::string& survivor : request->survivors()) {
    const auto node = FindMemberNamed(*state, survivor);
    if (!node.ok()) return call.Finish(node.status());
    input.survivors.push_back(*node);
  }
  node_->Ask(id, std::move(input), [call, response](const Answer& answer) {
    if (const auto* ring = std::get_if<RingAnswer>(&answer.value)) {
      response->set_state_version(ring->state->version.value());
      response->set_generation(ring->state->generation);
      for (const PartitionId lost : ring->lost) response->add_lost_partitions(lost.value());
    }
    call.Finish(answer.status);
  });
  return call.reactor();
}

grpc::ServerUnaryReactor* ClusterService::RemoveBucket(grpc::CallbackServerContext* context,
                                                       const v1::RemoveBucketRequest* request,
                                                       v1::RemoveBucketResponse* response) {
  const UnaryCall call("RemoveBucket", context, metrics_, gate_, request->name());
  if (call.is_refused()) return call.reactor();
  if (request->finish()) {
    FinishBucketRemoval(catalog_, call.visit().caller, request->name(),
                        [this, call, response](const Status& status) {
                          response->set_state_version(node_->state()->version.value());
                          call.Finish(status);
                        });
    return call.reactor();
  }
  const auto remove = [this, call, request, response](const Status& may) {
    if (!may.ok()) return (void)call.Finish(may);
    ChangeState(
        node_, call, std::nullopt,
        [name = request->name()](const ClusterState& state) {
          return WithBucketClosed(state, name);
        },
        response);
  };
  IfBucketIsUnused(catalog_, call.visit().caller, request->name(), ViewRemoval::kYes, remove);
  return call.reactor();
}

// Levels are those that this node heard; a member that joins meanwhile makes another version.
grpc::ServerUnaryReactor* ClusterService::FinishUpgrade(grpc::CallbackServerContext* context,
                                                        const v1::FinishUpgradeRequest* /*request*/,
                                                        v1::FinishUpgradeResponse* response) {
  const UnaryCall call("FinishUpgrade", context, metrics_, gate_);
  if (call.is_refused()) return call.reactor();
  ClusterView view;
  node_->Look([&](const Node& node) { view = ViewOf(node, SystemClock().Now(), 0); });
  if (const auto missing = MissingForLevel(view, kNewestLevel); !missing.empty()) {
    return call.Finish(FailedPrecondition("{}", fmt::join(missing, "; ")));
  }
  return ChangeState(
      node_, call, view.state->version,
      [](const ClusterState& state) { return WithLevel(state, kNewestLevel); }, response);
}

grpc::ServerUnaryReactor* ClusterService::RepairNode(grpc::CallbackServerContext* context,
                                                     const v1::RepairNodeRequest* /*request*/,
                                                     v1::RepairNodeResponse* response) {
  const UnaryCall call("RepairNode", context, metrics_, gate_);
  if (call.is_refused()) return call.reactor();
  const RequestId id = node_->NewRequest();
  node_->Ask(id, RepairInput{.request = id}, [this, call, response](const Answer& answer) {
    node_->Look([&](const Node& node) {
      const std::size_t pulls = node.schedule().running() + node.schedule().waiting();
      response->set_pulls(static_cast<std::uint32_t>(pulls));
    });
    call.Finish(answer.status);
  });
  return call.reactor();
}

}  // namespace carillon
