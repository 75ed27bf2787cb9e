#include "server/api/feed_grpc.h"

#include <algorithm>
#include <utility>

#include "base/coding.h"
#include "feed/change_cursor.h"
#include "server/api/unary_call.h"

namespace carillon {
namespace {

void FillHours(const HoursAnswer& answer, v1::ListHoursResponse* message) {
  for (const auto& [hour, token] : answer.tokens) {
    v1::HourToken* const one = message->add_hours();
    one->set_epoch(EpochsOfHour(hour).first.value());
    PutOrdered(one->mutable_token(), token.high);
    PutOrdered(one->mutable_token(), token.low);
  }
  if (answer.next_from) message->set_next_from(answer.next_from->value());
  message->set_partial(answer.partial);
}

void FillChanges(const BucketChanges& changes, v1::ListChangesResponse* message) {
  message->set_cursor(changes.cursor);
  for (const EpochRange& range : changes.changed.ranges()) {
    v1::ChangedSeconds* const one = message->add_changed();
    one->set_from(range.first.value());
    one->set_to(range.limit.value());
  }
  for (const auto& [epoch, hashes] : changes.added) {
    v1::AddedChunks* const one = message->add_added();
    one->set_epoch(epoch.value());
    one->mutable_key_hashes()->Add(hashes.begin(), hashes.end());
  }
  message->set_has_gap(changes.has_gap);
  message->set_silent_members(changes.silent_members);
  message->set_is_local(changes.is_local);
}

}  // namespace

grpc::ServerUnaryReactor* FeedGrpc::ListHours(grpc::CallbackServerContext* context,
                                              const v1::ListHoursRequest* request,
                                              v1::ListHoursResponse* response) {
  const UnaryCall call("ListHours", context, metrics_, gate_, request->bucket());
  if (call.is_refused()) return call.reactor();
  const std::uint64_t to = request->to() == 0 ? kMaxEpoch : std::min(request->to(), kMaxEpoch);
  const RequestId id = node_->NewRequest();
  node_->Ask(
      id,
      ListHoursInput{.request = id,
                     .bucket = request->bucket(),
                     .range = EpochsFrom(std::min(request->from(), kMaxEpoch), to)},
      [call, response](const Answer& answer) {
        if (const auto* hours = std::get_if<HoursAnswer>(&answer.value)) {
          FillHours(*hours, response);
          response->set_state_version(answer.version.value());
        }
        call.Finish(answer.status);
      },
      call.trace());
  return call.reactor();
}

grpc::ServerUnaryReactor* FeedGrpc::ListChanges(grpc::CallbackServerContext* context,
                                                const v1::ListChangesRequest* request,
                                                v1::ListChangesResponse* response) {
  const UnaryCall call("ListChanges", context, metrics_, gate_, request->bucket());
  if (call.is_refused()) return call.reactor();
  // To the node, no name means every bucket.
  const Status named = CheckName("bucket", request->bucket());
  if (!named.ok()) return call.Finish(named);
  auto cursor = ParseChangeCursor(request->cursor());
  if (!cursor.ok()) return call.Finish(cursor.status());
  const RequestId id = node_->NewRequest();
  node_->Ask(
      id,
      ListChangesInput{.request = id, .bucket = request->bucket(), .cursor = *std::move(cursor)},
      [call, request, response](const Answer& answer) {
        if (const auto* changes = std::get_if<ChangesAnswer>(&answer.value)) {
          FillChanges(ChangesOfBucket(*changes, request->bucket()), response);
          response->set_state_version(answer.version.value());
        }
        call.Finish(answer.status);
      },
      call.trace());
  return call.reactor();
}

}  // namespace carillon
