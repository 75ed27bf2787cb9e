#include "server/node/write/seal_write.h"

#include <utility>

#include "ring/changes/bucket_change.h"
#include "server/node/protocol/request_checks.h"

namespace carillon {

void SealWrite::Prepare(const Commit& commit, const Scene& scene) {
  scene.watermarks->HearAttempt(commit.bucket, commit.dc, *commit.seal);
  if (std::exchange(is_prepared_, true)) return;
  was_sealed_ = scene.watermarks->WasComplete(commit.bucket, commit.dc, commit.epoch);
}

void SealWrite::Start(const Commit& commit, bool adds_chunks, Outbox* out) {
  const Scene& scene = out->scene();
  const ClusterState& state = *scene.state;
  Seal seal = write_ ? *write_->commit.seal : *commit.seal;
  const auto now_ms =
      static_cast<std::uint64_t>(scene.time.wall.time_since_epoch() / std::chrono::milliseconds(1));
  if (state.level >= kLevelOfNamedWriters) {
    if (seal.stamp == 0) {
      seal.stamp = now_ms;
      may_restamp_ = !scene.mutations.leaves_are_final;
      if (!may_restamp_ && seal.leaves()) seal.stamp *= 2;
    }
    seal.generation = GenerationOfBucket(state, commit.bucket);
  }
  // One logger does not seal a second twice with new events, so each such request is a process.
  if (seal.process == 0 && adds_chunks && seal.epoch >= commit.epoch) {
    seal.process = static_cast<std::uint32_t>(now_ms) | 1U;
  }
  const std::string key = seal.of_all_buckets() ? ManifestKey(commit.epoch, commit.dc)
                                                : fmt::format("w{}-{}", seal.number(), commit.dc);
  const BucketProperties& bucket = *state.FindBucket(commit.bucket);
  write_ = ReplicaCommit{.place = PlaceOf(state, commit.bucket, key),
                         .commit = {.bucket = commit.bucket,
                                    .epoch = commit.epoch,
                                    .dc = commit.dc,
                                    .seal = std::move(seal)},
                         .ttl_seconds = bucket.ttl_seconds,
                         .sync = bucket.sync};
  writes_.Start(*write_, commit.bucket, out);
}

void SealWrite::Note(const SealBefore& before) {
  if (before.stamp == write_->commit.seal->stamp && before.sealed == write_->commit.seal->epoch &&
      before.has_left == write_->commit.seal->leaves()) {
    return;  // this seal itself
  }
  was_sealed_ = was_sealed_ || (!is_restamped_ && before.sealed >= write_->commit.epoch);
  if (before.stamp > newest_.stamp) newest_ = before;
}

void SealWrite::Handle(const WriteDone& done, Outbox* out) {
  if (!write_) return;
  if (done.before) Note(*done.before);
  writes_.Handle(done, out);
}

void SealWrite::HandleTime(Outbox* out) {
  if (write_) writes_.HandleTime(out);
}

bool SealWrite::Finish(const WriterOrigin& origin, Outbox* out) {
  Commit& commit = write_->commit;
  const SealBefore own = out->scene().watermarks->Hear({.bucket = commit.bucket,
                                                        .dc = commit.dc,
                                                        .seal = *commit.seal,
                                                        .heard_at = out->scene().now_seconds()},
                                                       origin);
  Seal& seal = *commit.seal;
  if (seal.stamp != 0) Note(own);  // a list may have brought this very seal
  const bool is_overtaken = newest_.stamp >= seal.stamp && newest_.has_left != seal.leaves();
  if (!is_overtaken || !may_restamp_ || is_restamped_) return true;
  seal.stamp = newest_.stamp + 1;
  is_restamped_ = true;
  writes_.Start(*write_, commit.bucket, out);
  return false;
}

}  // namespace carillon
