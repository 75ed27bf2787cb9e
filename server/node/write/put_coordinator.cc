#include "server/node/write/put_coordinator.h"

#include "base/invariant.h"
#include "base/model/expiry.h"
#include "ring/changes/bucket_change.h"
#include "server/node/protocol/request_checks.h"

namespace carillon {

PutCoordinator::PutCoordinator(PutChunkInput input, std::uint64_t max_future_seconds)
    : input_(std::move(input)),
      max_future_seconds_(max_future_seconds),
      value_bytes_(input_.value.size()) {}

bool PutCoordinator::ReplacesHidden(const Scene& scene, const BucketProperties& bucket) const {
  return input_.predecessor && scene.state->level >= kLevel5 &&
         IsExpired(ExpireAt(input_.predecessor->epoch, bucket.ttl_seconds), scene.now_seconds());
}

Status PutCoordinator::Check(const Scene& scene, ChunkKey* key, StorePlace* place) const {
  ASSIGN_OR_RETURN(const BucketProperties* bucket, FindBucket(*scene.state, input_.bucket));
  RETURN_IF_ERROR(CheckOpen(input_.bucket, *bucket));
  ASSIGN_OR_RETURN(*key, ParseChunkKey(input_.key));
  if (value_bytes_ == 0) return InvalidArgument("the chunk's value is empty");
  if (value_bytes_ > bucket->max_chunk_bytes) {
    return InvalidArgument("the chunk has a value of {} bytes, but bucket {} takes at most {}",
                           value_bytes_, input_.bucket, bucket->max_chunk_bytes);
  }
  if (input_.computed_crc != input_.value_crc) {
    return InvalidArgument("value_crc32c is {:08x}, the value that arrived has {:08x}",
                           input_.value_crc, input_.computed_crc);
  }
  // A hidden chunk may get a successor, which HandleLookup refuses if the chunk is gone.
  const BucketProperties forever{.ttl_seconds = 0};
  RETURN_IF_ERROR(CheckEpoch(key->epoch, ReplacesHidden(scene, *bucket) ? forever : *bucket,
                             scene.now_seconds(), max_future_seconds_ + scene.set_back_seconds));
  *place = PlaceOf(*scene.state, input_.bucket, input_.key);
  return CheckRoute(*scene.state, input_.route, place->partition);
}

void PutCoordinator::Fail(Status status, Outbox* out) {
  INVARIANT(!answered_);
  out->AnswerError(std::move(status));
  answered_ = true;
  lookup_.reset();
}

void PutCoordinator::Start(Outbox* out) {
  Write(out);
}

void PutCoordinator::Write(Outbox* out) {
  ChunkKey key;
  StorePlace place;
  if (Status status = Check(out->scene(), &key, &place); !status.ok()) {
    return Fail(std::move(status), out);
  }
  const BucketProperties& bucket = *out->scene().state->FindBucket(input_.bucket);
  wait_.End();
  lookup_.reset();
  if (input_.predecessor && !inherited_ttl_ && ReplacesHidden(out->scene(), bucket)) {
    lookup_ = std::make_unique<StatRounds>();
    return lookup_->Start(input_.bucket, {{.key = *input_.predecessor}},
                          StatRounds::Scope::kAnyBytes, out);
  }
  writes_.Start(ReplicaPut{.place = place,
                           .bucket = input_.bucket,
                           .key = std::move(key),
                           .value = input_.value,
                           .value_crc = input_.value_crc,
                           .ttl_seconds = inherited_ttl_.value_or(bucket.ttl_seconds),
                           .sync = bucket.sync},
                input_.bucket, out);
}

void PutCoordinator::HandleLookup(Outbox* out) {
  if (!lookup_->done()) return;
  const std::unique_ptr<StatRounds> lookup = std::move(lookup_);
  const ChunkKey& key = lookup->chunks().front().key;
  const std::optional<ExpirySpan> span = lookup->Expiry();
  if (span && !IsExpired(span->latest, out->scene().now_seconds())) {
    inherited_ttl_ = TtlUntil(key.epoch, span->latest);
    return Write(out);
  }
  Fail(lookup->doubt().ok()
           ? OutOfRange("chunk {}, which is to be replaced, has expired", ToString(key))
           : Unavailable("the replicas of chunk {}, which is to be replaced, do not respond: {}",
                         ToString(key), Message(lookup->doubt())),
       out);
}

void PutCoordinator::Handle(StatDone done, Outbox* out) {
  if (lookup_ == nullptr) return;
  lookup_->Handle(std::move(done), out);
  HandleLookup(out);
}

void PutCoordinator::Handle(const WriteDone& done, Outbox* out) {
  writes_.Handle(done, out);
  Conclude(out);
}

void PutCoordinator::HandleTime(Outbox* out) {
  if (!answered_ && wait_.IsOver(out->scene())) return Fail(StateWait::Error(), out);
  if (lookup_ != nullptr) {
    lookup_->HandleTime(out);
    return HandleLookup(out);
  }
  writes_.HandleTime(out);
  Conclude(out);
}

void PutCoordinator::HandleNewState(Outbox* out) {
  writes_.AskNobodyElse();
  if (!answered_) Write(out);
}

void PutCoordinator::Conclude(Outbox* out) {
  if (answered_ || lookup_ != nullptr) return;
  switch (writes_.verdict()) {
    case ReplicaWrites::Verdict::kWaiting:
      return;
    case ReplicaWrites::Verdict::kStale:
      if (out->scene().state->version > writes_.version()) return Write(out);
      return wait_.Begin(out);
    case ReplicaWrites::Verdict::kLost:
      return Fail(writes_.error(), out);
    case ReplicaWrites::Verdict::kMet:
      answered_ = true;
      return out->AnswerWith(WriteAnswer{
          .cost = {.replicas_written = writes_.acks(),
                   .bytes_between_nodes = std::uint64_t{writes_.sent_to_others()} * value_bytes_},
          .already_stored = writes_.already_stored()});
  }
}

}  // namespace carillon
