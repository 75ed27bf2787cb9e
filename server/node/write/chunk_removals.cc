#include "server/node/write/chunk_removals.h"

#include <algorithm>

#include "server/node/protocol/request_checks.h"

namespace carillon {

void ChunkRemovals::Start(const std::string& bucket, const std::vector<ChunkKey>& chunks,
                          Outbox* out) {
  *this = ChunkRemovals();
  bucket_ = bucket;
  waiting_.assign(chunks.begin(), chunks.end());
  GoOn(out);
}

// Settles what is done, and begins the next ones.
void ChunkRemovals::GoOn(Outbox* out) {
  std::size_t undecided = 0;
  for (auto write = writes_.begin(); write != writes_.end();) {
    const Verdict verdict = write->verdict();
    undecided += verdict == Verdict::kWaiting ? 1 : 0;
    if (verdict == Verdict::kLost || verdict == Verdict::kStale) {
      waiting_.clear();
      verdict_ = verdict;
      error_ = write->error();
    }
    write =
        verdict != Verdict::kWaiting && write->settled() ? writes_.erase(write) : std::next(write);
  }
  const BucketProperties* bucket = out->scene().state->FindBucket(bucket_);
  if (bucket == nullptr) waiting_.clear();
  while (!waiting_.empty() && undecided < kAtOnce) {
    const ChunkKey key = std::move(waiting_.front());
    waiting_.pop_front();
    writes_.emplace_back().Start(
        ReplicaPut{.place = PlaceOf(*out->scene().state, bucket_, ToString(key)),
                   .bucket = bucket_,
                   .key = key,
                   .value = {},
                   .ttl_seconds = bucket->ttl_seconds,
                   .replaces = true},
        bucket_, out);
    patient_until_ = out->scene().time.now + ReplicaWrites::kFallbackAfter;
    ++undecided;
  }
  if (verdict_ == Verdict::kLost || verdict_ == Verdict::kStale) return;
  const bool is_patient = !writes_.empty() && out->scene().time.now < patient_until_;
  verdict_ = undecided > 0 || is_patient ? Verdict::kWaiting : Verdict::kMet;
}

void ChunkRemovals::Handle(const WriteDone& done, Outbox* out) {
  if (writes_.empty()) return;
  for (ReplicaWrites& write : writes_) write.Handle(done, out);
  GoOn(out);
}

void ChunkRemovals::HandleTime(Outbox* out) {
  if (writes_.empty()) return;
  for (ReplicaWrites& write : writes_) write.HandleTime(out);
  GoOn(out);
}

void ChunkRemovals::Stop() {
  waiting_.clear();
  for (ReplicaWrites& write : writes_) write.AskNobodyElse();
}

}  // namespace carillon
