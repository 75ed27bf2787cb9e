// The calls about buckets, and about what the cluster has agreed on and does.
#include <algorithm>

#include "base/time/clock_correction.h"
#include "ring/state/bucket_ttl.h"
#include "server/api/admin_call.h"
#include "server/api/codec.h"
#include "server/api/ring_codec.h"
#include "server/node/node.h"

namespace carillon {
namespace {

// Fills a bucket's answer and ends the call.
template <typename Response>
void AnswerBucket(const AdminCall& call, const Answer& answer, Response* response) {
  if (const auto* bucket = std::get_if<BucketAnswer>(&answer.value)) {
    ToProto(bucket->name, bucket->properties, response->mutable_bucket());
    response->set_state_version(answer.version.value());
  }
  call.Finish(answer.status);
}

}  // namespace

void GetClusterState(const AdminCall& call, const v1::GetClusterStateRequest& request,
                     v1::GetClusterStateResponse* response) {
  const SharedState state = call.state();
  if (request.known_version() == state->version.value()) {
    response->set_version(state->version.value());
    response->set_unchanged(true);
  } else {
    ToProto(*state, response);
    const Member* self = nullptr;
    call.admin.node->Look([&](const Node& node) { self = state->FindMember(node.self()); });
    response->set_of_member(self != nullptr && self->role != MemberRole::kJoining);
    auto* buckets = response->mutable_buckets();
    const auto is_hidden = [&](const v1::Bucket& bucket) {
      return !call.core->gate()->MaySee(call.rpc.caller(), bucket.name());
    };
    buckets->erase(std::remove_if(buckets->begin(), buckets->end(), is_hidden), buckets->end());
  }
  call.Finish(OkStatus());
}

void ListBuckets(const AdminCall& call, const v1::ListBucketsRequest& request,
                 v1::ListBucketsResponse* response) {
  const SharedState state = call.state();
  const std::uint64_t now = WallSeconds(call.admin.clock->WallNow());
  for (const auto& [name, properties] : state->buckets) {
    if (!request.name().empty() && name != request.name()) continue;
    if (!call.core->gate()->MaySee(call.rpc.caller(), name)) continue;
    v1::Bucket* const bucket = response->add_buckets();
    ToProto(name, properties, bucket);
    const BucketEdges edges = EdgesOf(*state, name, now);
    bucket->mutable_edges()->set_first_shown(edges.shown.value());
    bucket->mutable_edges()->set_first_stored(edges.stored.value());
    bucket->mutable_edges()->set_first_whole(edges.whole.value());
    bucket->mutable_edges()->set_closed_before(edges.closed_before.value());
    LossesToProto(*state, name, bucket);
  }
  bool is_skewed = false;
  call.core->node()->Look([&](const Node& node) { is_skewed = node.clocks().is_skewed(); });
  if (!is_skewed) {
    const std::optional<WallTime> settled = call.admin.clock->SettledNow();
    response->set_time_ms(ClusterTime{.wall = settled.value_or(call.admin.clock->WallNow())}.ms());
    response->set_time_is_settled(settled.has_value());
  }
  response->set_state_version(state->version.value());
  call.Finish(OkStatus());
}

void CreateBucket(const AdminCall& call, const v1::CreateBucketRequest& request,
                  v1::CreateBucketResponse* response) {
  const auto properties = FromProto(request.bucket().properties());
  if (!properties.ok()) return call.Finish(properties.status());
  call.admin.CreateBucket(request.bucket().name(), *properties,
                          [=](const Answer& answer) { AnswerBucket(call, answer, response); });
}

void SetBucket(const AdminCall& call, const v1::SetBucketRequest& request,
               v1::SetBucketResponse* response) {
  const auto change = FromProto(request.bucket().properties());
  if (!change.ok()) return call.Finish(change.status());
  const auto done = [=](const Answer& answer, std::vector<std::string> warnings) {
    call.rpc.Warn(std::move(warnings));
    AnswerBucket(call, answer, response);
  };
  call.admin.SetBucket(request.bucket().name(), *change, done);
}

void RemoveBucket(const AdminCall& call, const v1::RemoveBucketRequest& request,
                  v1::RemoveBucketResponse* response) {
  const NodeAdmin::Done done = call.FinishWithVersion(response);
  if (request.finish()) return call.admin.RemoveClosedBucket(request.name(), done);
  call.admin.CloseBucket(request.name(), done);
}

void GetMetrics(const AdminCall& call, const v1::GetMetricsRequest& /*request*/,
                v1::GetMetricsResponse* response) {
  response->set_text(call.core->metrics()->Render());
  call.Finish(OkStatus());
}

void GetActivity(const AdminCall& call, const v1::GetActivityRequest& /*request*/,
                 v1::GetActivityResponse* response) {
  if (call.members == nullptr)
    return call.Finish(Unimplemented("this node cannot ask the other nodes for their status"));
  if (call.rpc.trace() != nullptr)
    call.rpc.trace()->SetOpenEnded();  // a member that hangs is no news
  const SharedState state = call.state();
  call.members->AskAll(state, MemberReports::kActivity, [=](MemberReports::Reports reports) {
    call.members->AddCollectors(*state, &reports);  // for `carillon collector status --all`
    response->set_json(ArrayOf(*state, reports));
    call.Finish(OkStatus());
  });
}

void GetMoveProgress(const AdminCall& call, const v1::GetMoveProgressRequest& /*request*/,
                     v1::GetMoveProgressResponse* response) {
  if (call.members == nullptr)
    return call.Finish(Unimplemented("this node cannot ask the other nodes for their status"));
  if (call.rpc.trace() != nullptr) call.rpc.trace()->SetOpenEnded();  // as in GetActivity
  const SharedState state = call.state();
  call.members->AskAll(state, MemberReports::kTransfers,
                       [=](const MemberReports::Reports& reports) {
                         const TransfersLeft left = LeftOf(*state, TransfersOf(*state, reports));
                         if (left.bytes) response->set_bytes_left(*left.bytes);
                         if (left.seconds) response->set_seconds_left(*left.seconds);
                         response->set_bytes_per_second(left.bytes_per_second);
                         call.Finish(OkStatus());
                       });
}

}  // namespace carillon
