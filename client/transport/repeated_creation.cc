#include "client/transport/repeated_creation.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <thread>

#include "carillon/v1/catalog.pb.h"
#include "carillon/v1/cluster.pb.h"

#include "base/time/backoff.h"
#include "client/transport/messages.h"
#include "client/transport/retry_deadline.h"

namespace carillon {
namespace {

// Whether the object has each setting that the request gives. The node chooses the other settings.

bool HasSettingsOf(const v1::CreateBucketRequest& request, const v1::Bucket& bucket) {
  v1::BucketProperties wanted = bucket.properties();
  wanted.MergeFrom(request.bucket().properties());
  const bool is_being_removed = bucket.properties().max_chunk_bytes() == 0;
  return !is_being_removed && wanted.SerializeAsString() == bucket.properties().SerializeAsString();
}

bool HasSettingsOf(const v1::CreateViewRequest& request, const v1::View& view) {
  return view.sql() == request.sql() && view.since() == request.since() && !view.partly_removed() &&
         (!request.has_ttl_seconds() || view.ttl_seconds() == request.ttl_seconds());
}

bool HasSettingsOf(const v1::CreateHookRequest& request, const v1::Hook& hook) {
  return hook.url() == request.url() && hook.bucket() == request.bucket() &&
         hook.types() == request.types() && hook.events() == request.events() &&
         hook.store() == request.store() && hook.all_nodes() == request.all_nodes() &&
         (request.parallel() == 0 || hook.parallel() == request.parallel()) &&
         (!request.has_since() || hook.since() == request.since()) &&
         (request.delay_seconds() == 0 || hook.delay_seconds() == request.delay_seconds());
}

bool HasSettingsOf(const v1::CreateGroupRequest& request, const v1::Group& group) {
  return group.bucket() == request.bucket() && group.types() == request.types() && !group.files() &&
         (!request.has_since() || group.since() == request.since()) &&
         (!request.has_batch_bytes() || group.batch_bytes() == request.batch_bytes());
}

bool HasSettingsOf(const v1::CreateAlertRequest& request, const v1::Alert& alert) {
  // The search for anomalies has its own delay.
  const bool has_delay = request.has_delay_seconds() && !request.has_anomalies();
  return alert.sql() == request.sql() &&
         alert.anomalies().SerializeAsString() == request.anomalies().SerializeAsString() &&
         alert.for_seconds() == request.for_seconds() && alert.url() == request.url() &&
         std::ranges::equal(alert.more_urls(), request.more_urls()) &&
         alert.summary() == request.summary() && alert.link() == request.link() &&
         (request.format().empty() || alert.format() == request.format()) &&
         (!request.has_every_seconds() || alert.every_seconds() == request.every_seconds()) &&
         (!has_delay || alert.delay_seconds() == request.delay_seconds()) &&
         (!request.has_resolve_after_seconds() ||
          alert.resolve_after_seconds() == request.resolve_after_seconds());
}

// Each of the next three functions returns the answer of a successful creation. NOT_FOUND: there is
// no such object yet. ALREADY_EXISTS: the object is not that of the request.

StatusOr<UnaryCalls::Answer> FindCreatedBucket(UnaryCalls* calls,
                                               const v1::CreateBucketRequest& request) {
  ASSIGN_OR_RETURN(UnaryCalls::Answer answer,
                   calls->Ask("/carillon.v1.ClusterService/ListBuckets", {},
                              [](const Target& /*target*/) { return Rope(); }));
  ASSIGN_OR_RETURN(const auto listed, Parse<v1::ListBucketsResponse>(answer.message));
  for (const v1::Bucket& bucket : listed.buckets()) {
    if (bucket.name() != request.bucket().name()) continue;
    if (!HasSettingsOf(request, bucket)) return AlreadyExists("the bucket has other settings");
    v1::CreateBucketResponse response;
    *response.mutable_bucket() = bucket;
    response.set_state_version(listed.state_version());
    answer.message = Serialize(response);
    return answer;
  }
  return NotFound("no bucket '{}'", request.bucket().name());
}

// The responses of a Get and a Create have the same single field, so one serves as the other.
template <typename GetRequest, typename Request, typename Response, typename Definition>
StatusOr<UnaryCalls::Answer> FindCreatedDefinition(UnaryCalls* calls, const char* get_method,
                                                   const Request& request,
                                                   const Definition& (Response::*field)() const) {
  GetRequest get;
  get.set_name(request.name());
  ASSIGN_OR_RETURN(
      UnaryCalls::Answer answer,
      calls->Ask(get_method, {}, [&get](const Target& /*target*/) { return Serialize(get); }));
  ASSIGN_OR_RETURN(const Response found, Parse<Response>(answer.message));
  if (HasSettingsOf(request, (found.*field)())) return answer;
  return AlreadyExists("the definition has other settings");
}

StatusOr<UnaryCalls::Answer> FindCreatedObject(UnaryCalls* calls,
                                               const google::protobuf::MessageLite& request) {
  if (const auto* bucket = dynamic_cast<const v1::CreateBucketRequest*>(&request)) {
    return FindCreatedBucket(calls, *bucket);
  }
  if (const auto* view = dynamic_cast<const v1::CreateViewRequest*>(&request)) {
    return FindCreatedDefinition<v1::GetViewRequest>(calls, "/carillon.v1.CatalogService/GetView",
                                                     *view, &v1::CreateViewResponse::view);
  }
  if (const auto* hook = dynamic_cast<const v1::CreateHookRequest*>(&request)) {
    return FindCreatedDefinition<v1::GetHookRequest>(calls, "/carillon.v1.CatalogService/GetHook",
                                                     *hook, &v1::CreateHookResponse::hook);
  }
  if (const auto* group = dynamic_cast<const v1::CreateGroupRequest*>(&request)) {
    return FindCreatedDefinition<v1::GetGroupRequest>(calls, "/carillon.v1.CatalogService/GetGroup",
                                                      *group, &v1::CreateGroupResponse::group);
  }
  if (const auto* alert = dynamic_cast<const v1::CreateAlertRequest*>(&request)) {
    return FindCreatedDefinition<v1::GetAlertRequest>(calls, "/carillon.v1.CatalogService/GetAlert",
                                                      *alert, &v1::CreateAlertResponse::alert);
  }
  return AlreadyExists("the request is no creation");
}

}  // namespace

StatusOr<UnaryCalls::Answer> AskAndFindOwnCreation(UnaryCalls* calls, const char* method,
                                                   const google::protobuf::MessageLite& request,
                                                   Duration timeout) {
  constexpr auto kFirstPause = std::chrono::milliseconds(50);
  constexpr auto kLongestPause = std::chrono::seconds(1);
  const Instant deadline = SystemClock().Now() + timeout;
  bool has_unknown_outcome = false;
  StatusOr<UnaryCalls::Answer> answer = calls->Ask(
      method, {}, [&request](const Target& /*target*/) { return Serialize(request); },
      &has_unknown_outcome);
  if (answer.status().code() != StatusCode::kAlreadyExists || !has_unknown_outcome) return answer;
  for (std::uint64_t lookups = 1;; ++lookups) {
    StatusOr<UnaryCalls::Answer> found = FindCreatedObject(calls, request);
    // If the lookup gets no answer, the outcome of the creation stays unknown.
    if (found.ok() || IsAway(found.status())) return found;
    const Duration pause = BackoffAfter(lookups, kFirstPause, kLongestPause);
    if (found.status().code() != StatusCode::kNotFound ||
        pause >= TimeForRetries(deadline - SystemClock().Now())) {
      return answer;
    }
    std::this_thread::sleep_for(pause);
  }
}

}  // namespace carillon
