#include "server/api/cluster_service.h"

#include <algorithm>

#include "server/api/codec.h"
#include "server/api/ring_codec.h"
#include "server/api/unary_call.h"
#include "server/catalog/bucket_checks.h"
#include "server/node/node.h"

namespace carillon {
namespace {

// Fills a bucket's answer and ends the call.
template <typename Response>
auto AnswerBucket(UnaryCall call, Response* response) {
  return [call, response](const Answer& answer) {
    if (const auto* bucket = std::get_if<BucketAnswer>(&answer.value)) {
      ToProto(bucket->name, bucket->properties, response->mutable_bucket());
      response->set_state_version(answer.version.value());
    }
    call.Finish(answer.status);
  };
}

}  // namespace

grpc::ServerUnaryReactor* ClusterService::GetClusterState(grpc::CallbackServerContext* context,
                                                          const v1::GetClusterStateRequest* request,
                                                          v1::GetClusterStateResponse* response) {
  const UnaryCall call("GetClusterState", context, metrics_, gate_);
  if (call.is_refused()) return call.reactor();
  const SharedState state = node_->state();
  if (request->known_version() == state->version.value()) {
    response->set_version(state->version.value());
    response->set_unchanged(true);
  } else {
    ToProto(*state, response);
    const Member* self = nullptr;
    node_->Look([&](const Node& node) { self = state->FindMember(node.self()); });
    response->set_of_member(self != nullptr && self->role != MemberRole::kJoining);
    auto* buckets = response->mutable_buckets();
    buckets->erase(std::remove_if(buckets->begin(), buckets->end(),
                                  [&](const v1::Bucket& bucket) {
                                    return !gate_->MaySee(call.caller(), bucket.name());
                                  }),
                   buckets->end());
  }
  return call.Finish(OkStatus());
}

grpc::ServerUnaryReactor* ClusterService::ListBuckets(grpc::CallbackServerContext* context,
                                                      const v1::ListBucketsRequest* /*request*/,
                                                      v1::ListBucketsResponse* response) {
  const UnaryCall call("ListBuckets", context, metrics_, gate_);
  if (call.is_refused()) return call.reactor();
  const SharedState shared = node_->state();
  const ClusterState& state = *shared;
  for (const auto& [name, properties] : state.buckets) {
    if (!gate_->MaySee(call.caller(), name)) continue;
    ToProto(name, properties, response->add_buckets());
  }
  response->set_state_version(state.version.value());
  return call.Finish(OkStatus());
}

grpc::ServerUnaryReactor* ClusterService::CreateBucket(grpc::CallbackServerContext* context,
                                                       const v1::CreateBucketRequest* request,
                                                       v1::CreateBucketResponse* response) {
  const UnaryCall call("CreateBucket", context, metrics_, gate_, request->bucket().name());
  if (call.is_refused()) return call.reactor();
  const auto properties = FromProto(request->bucket().properties());
  if (!properties.ok()) return call.Finish(properties.status());
  const RequestId id = node_->NewRequest();
  node_->Ask(id,
             CreateBucketInput{.request = id,
                               .name = request->bucket().name(),
                               .properties = *properties,
                               .deadline = call.AnswerBy()},
             AnswerBucket(call, response));
  return call.reactor();
}

grpc::ServerUnaryReactor* ClusterService::SetBucket(grpc::CallbackServerContext* context,
                                                    const v1::SetBucketRequest* request,
                                                    v1::SetBucketResponse* response) {
  const UnaryCall call("SetBucket", context, metrics_, gate_, request->bucket().name());
  if (call.is_refused()) return call.reactor();
  const auto change = FromProto(request->bucket().properties());
  if (!change.ok()) return call.Finish(change.status());
  const std::string& name = request->bucket().name();
  IfBucketMayChange(
      catalog_, call.visit().caller, name, *change,
      [this, call, name, change = *change, response](const Status& may) {
        if (!may.ok()) return (void)call.Finish(may);
        const RequestId id = node_->NewRequest();
        node_->Ask(id,
                   SetBucketInput{
                       .request = id, .name = name, .change = change, .deadline = call.AnswerBy()},
                   AnswerBucket(call, response));
      });
  return call.reactor();
}

grpc::ServerUnaryReactor* ClusterService::GetMetrics(grpc::CallbackServerContext* context,
                                                     const v1::GetMetricsRequest* /*request*/,
                                                     v1::GetMetricsResponse* response) {
  const UnaryCall call("GetMetrics", context, metrics_, gate_);
  if (call.is_refused()) return call.reactor();
  response->set_text(metrics_->Render());
  return call.Finish(OkStatus());
}

grpc::ServerUnaryReactor* ClusterService::GetActivity(grpc::CallbackServerContext* context,
                                                      const v1::GetActivityRequest* /*request*/,
                                                      v1::GetActivityResponse* response) {
  const UnaryCall call("GetActivity", context, metrics_, gate_);
  if (call.is_refused()) return call.reactor();
  if (members_ == nullptr) return call.Finish(Unimplemented("members are not asked"));
  if (call.trace() != nullptr) call.trace()->SetOpenEnded();  // a member that hangs is no news
  const SharedState state = node_->state();
  members_->AskAll(state, MemberReports::kActivity,
                   [call, state, response](const MemberReports::Reports& reports) {
                     response->set_json(ArrayOf(*state, reports));
                     call.Finish(OkStatus());
                   });
  return call.reactor();
}

}  // namespace carillon
