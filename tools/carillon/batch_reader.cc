#include "tools/carillon/batch_reader.h"

#include <algorithm>

#include "base/contains.h"
#include "base/model/epoch_set.h"
#include "base/model/event_origin.h"
#include "base/model/expiry.h"
#include "base/model/removed_chunk.h"
#include "client/read/client_bucket_store.h"
#include "feed/groups/window.h"
#include "tools/carillon/session.h"

namespace carillon {

Status BatchReader::Read(const TakenBatch& batch, const Visitor& each, SkippedChunks* unread) {
  constexpr std::size_t kAtOnce = 64;  // values of one call
  Skipped skipped;
  for (std::size_t at = 0; at < batch.chunks.size(); at += kAtOnce) {
    const auto first = batch.chunks.begin() + static_cast<std::ptrdiff_t>(at);
    const std::size_t count = std::min(kAtOnce, batch.chunks.size() - at);
    RETURN_IF_ERROR(
        ReadChunks({first, first + static_cast<std::ptrdiff_t>(count)}, each, &skipped));
  }
  RETURN_IF_ERROR(FindLostAmongVanished(&skipped));
  *unread = skipped.unread;
  RETURN_IF_ERROR(NoteMissed(batch, skipped));
  ReportMissed();
  return OkStatus();
}

// Inside a loss, such a chunk was lost together with its manifest.
Status BatchReader::FindLostAmongVanished(Skipped* skipped) {
  if (skipped->vanished.empty()) return OkStatus();
  ASSIGN_OR_RETURN(const std::vector<NamedBucket> buckets, client_->ListBuckets());
  const auto bucket = std::ranges::find(buckets, bucket_, &NamedBucket::name);
  if (bucket == buckets.end()) return OkStatus();
  const BucketEdges edges = bucket->EdgesOrUnknown(Now().value());
  for (const ChunkKey& key : skipped->vanished) {
    if (!edges.HasOpenLossAt(key.epoch)) continue;
    RETURN_IF_ERROR(Take(key, DataLoss("the chunk and its manifest are lost"), {}, skipped));
  }
  return OkStatus();
}

// The group skips the seconds that expire while earlier batches are open. So the gap reaches from
// the first expired chunk to the first second that the bucket shows.
Status BatchReader::NoteMissed(const TakenBatch& batch, const Skipped& skipped) {
  const bool is_repeat =
      !batch.removed.empty() || ParseBatchId(batch.id).value_or(BatchId()).revision > 0;
  if (!skipped.oldest_gone || is_repeat) return OkStatus();
  ASSIGN_OR_RETURN(const std::vector<NamedBucket> buckets, client_->ListBuckets());
  const auto bucket = std::ranges::find(buckets, bucket_, &NamedBucket::name);
  const std::uint64_t now = Now().value();
  const std::lock_guard lock(mutex_);
  if (bucket != buckets.end()) {
    missed_.Observe(*skipped.oldest_gone, bucket->properties.ttl_seconds, now);
  }
  if (skipped.newest_expired) {  // also if the ttl has been raised since
    missed_.Add(EpochsFrom(skipped.oldest_gone->value(), skipped.newest_expired->value() + 1), now);
  }
  return OkStatus();
}

void BatchReader::ReportMissed() {
  const std::lock_guard lock(mutex_);
  if (const auto missed = missed_.TakeReport(Now().value())) {
    PrintWarning(DescribeMissed(who_, bucket_, *missed));
  }
}

Status BatchReader::ReadChunks(const std::vector<ChunkKey>& keys, const Visitor& each,
                               Skipped* skipped) {
  Status failure;
  RETURN_IF_ERROR(
      client_->GetChunks(bucket_, keys, [&](const ChunkKey& key, StatusOr<Bytes> value) {
        if (!failure.ok()) return;
        if (value.status().code() == StatusCode::kNotFound) {
          const bool has_expired = SaysExpired(value.status());
          if (has_expired) skipped->newest_expired = key.epoch;
          if (!skipped->oldest_gone && (has_expired || !SaysRemoved(value.status()))) {
            skipped->oldest_gone = key.epoch;
          }
          if (!has_expired && !SaysRemoved(value.status())) skipped->vanished.insert(key);
          failure = ReadRemainders(key, each, skipped);
          return;
        }
        failure = Take(key, std::move(value), each, skipped);
      }));
  return failure;
}

Status BatchReader::Take(const ChunkKey& key, StatusOr<Bytes> value, const Visitor& each,
                         Skipped* skipped) {
  if (value.status().code() == StatusCode::kDataLoss) skipped->unread.lost.push_back(key);
  if (value.ok()) value = decoder_.Decode(key, *value);
  if (value.ok()) return each(key, *std::move(value));
  const StatusCode code = value.status().code();
  if (code != StatusCode::kDataLoss && code != StatusCode::kNotFound) return value.status();
  ++skipped->unread.damaged;
  PrintError(fmt::format("skipped chunk {}: {}", ToString(key), Explain(value.status())));
  return OkStatus();
}

// Only a get with the manifest's checksum tells a lost chunk from one that was never stored.
Status BatchReader::ReadListed(const ChunkInfo& chunk, const Visitor& each, Skipped* skipped) {
  const StatusOr<SharedBytes> value =
      ClientBucketStore(client_).GetChunks(bucket_, {chunk})->Next();
  if (value.status().code() == StatusCode::kNotFound) {
    return Unavailable(
        "chunk {}: not found on its replicas, although its second's manifest lists it",
        ToString(chunk.key));
  }
  return Take(chunk.key, value.ok() ? StatusOr<Bytes>(Bytes(value->view())) : value.status(), each,
              skipped);
}

// Of a chunk that is not found.
Status BatchReader::ReadRemainders(const ChunkKey& key, const Visitor& each, Skipped* skipped) {
  const EpochRange range{.first = key.epoch, .limit = Epoch(key.epoch.value() + 1)};
  ASSIGN_OR_RETURN(const SecondsAnswer page, ClientBucketStore(client_).ListSeconds(
                                                 bucket_, range, {.lost = LostChunks::kListed}));
  std::vector<ChunkKey> remainders;
  for (const Second& second : page.seconds) {
    for (const ChunkInfo& chunk : second.chunks) {
      if (chunk.key == key) {
        skipped->vanished.erase(key);
        return ReadListed(chunk, each, skipped);
      }
      if (IsRemainderOf(chunk.key, key)) remainders.push_back(chunk.key);
    }
  }
  if (Contains(page.removed, key)) skipped->vanished.erase(key);
  if (reading_ != BatchReading::kEvents || remainders.empty()) return OkStatus();
  return ReadChunks(remainders, each, skipped);
}

}  // namespace carillon
