#include "server/node/write/seal_write.h"

#include <utility>

#include "base/checksum.h"
#include "ring/changes/bucket_change.h"
#include "server/node/protocol/request_checks.h"

namespace carillon {
namespace {

constexpr std::uint32_t kProcessOfEmptySeal = kRepeats | 2;  // those of requests are odd

// One logger does not seal a second twice with other events, so each such request is a process.
std::uint32_t ProcessOfRequest(const CommitInput& input) {
  const Commit& commit = input.commit;
  if (commit.seal->process != 0 || commit.seal->epoch < commit.epoch) return 0;
  if (!input.first_chunk && commit.chunks.empty()) return 0;
  const ChunkKey& key = input.first_chunk ? *input.first_chunk : commit.chunks.front().key;
  return (Crc32c(ToString(key)) & ~kRepeats) | 1U;
}

}  // namespace

void SealWrite::Prepare(const Commit& commit, const Scene& scene) {
  scene.watermarks->HearAttempt(commit.bucket, commit.dc, *commit.seal);
  if (std::exchange(is_prepared_, true)) return;
  was_sealed_ = scene.watermarks->WasComplete(commit.bucket, commit.dc, commit.epoch);
}

void SealWrite::Start(const CommitInput& input, bool adds_chunks, Outbox* out) {
  const Commit& commit = input.commit;
  const Scene& scene = out->scene();
  const ClusterState& state = *scene.state;
  Seal seal = write_ ? *write_->commit.seal : *commit.seal;
  const auto now_ms =
      static_cast<std::uint64_t>(scene.time.wall.time_since_epoch() / std::chrono::milliseconds(1));
  if (seal.stamp == 0) {
    seal.stamp = now_ms;
    may_restamp_ = !scene.mutations.leaves_are_final;
    if (!may_restamp_ && seal.leaves()) seal.stamp *= 2;
  }
  seal.generation = GenerationOfBucket(state, commit.bucket);
  adds_chunks_ = adds_chunks;
  request_ = ProcessOfRequest(input);
  seal.process =
      request_ == 0 ? commit.seal->process & ~kRepeats : request_ | (adds_chunks ? 0 : kRepeats);
  if (seal.process == 0) seal.process = kProcessOfEmptySeal;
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
  if (before.stamp > newest_.stamp) newest_ = before;
  if (is_restamped_ || before.sealed < write_->commit.epoch) return;
  // A node forgets the sealer when it stops.
  if (request_ == 0 || before.sealer == 0 || before.sealed != write_->commit.seal->epoch) {
    was_sealed_ = true;
  } else if (before.sealer != request_) {
    is_sealed_by_another_ = true;
  }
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
  Note(own);  // a list may have brought this very seal
  const bool is_overtaken = newest_.stamp >= seal.stamp && newest_.has_left != seal.leaves();
  if (!is_overtaken || !may_restamp_ || is_restamped_) return true;
  seal.stamp = newest_.stamp + 1;
  is_restamped_ = true;
  writes_.Start(*write_, commit.bucket, out);
  return false;
}

}  // namespace carillon
