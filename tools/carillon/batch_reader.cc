#include "tools/carillon/batch_reader.h"

#include <algorithm>
#include <utility>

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
  Skipped skipped;
  RETURN_IF_ERROR(ReadChunks(batch.chunks, each, &skipped));
  RETURN_IF_ERROR(FindLostAmongVanished(&skipped));
  *unread = skipped.unread;
  RETURN_IF_ERROR(NoteMissed(batch, skipped));
  ReportMissed();
  return OkStatus();
}

// Inside a loss, such a chunk was lost together with its manifest.
Status BatchReader::FindLostAmongVanished(Skipped* skipped) {
  if (skipped->vanished.empty()) return OkStatus();
  ASSIGN_OR_RETURN(const std::optional<NamedBucket> bucket, client_->FindBucket(bucket_));
  if (!bucket) return OkStatus();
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
  ASSIGN_OR_RETURN(const std::optional<NamedBucket> bucket, client_->FindBucket(bucket_));
  const std::uint64_t now = Now().value();
  const std::lock_guard lock(mutex_);
  if (bucket) {
    missed_.Observe(*skipped.oldest_gone, bucket->properties.ttl_seconds, now);
  }
  if (skipped.newest_expired) {  // also if the ttl has been raised since
    missed_.Add(EpochsFrom(skipped.oldest_gone->value(), skipped.newest_expired->value() + 1), now);
  }
  return OkStatus();
}

std::optional<EpochRange> BatchReader::RecentlyMissed() {
  const std::lock_guard lock(mutex_);
  return missed_.Recent(Now().value());
}

void BatchReader::ReportMissed() {
  const std::lock_guard lock(mutex_);
  if (const auto missed = missed_.TakeReport(Now().value())) {
    PrintWarning(DescribeMissed(who_, bucket_, *missed));
  }
}

Status BatchReader::ReadChunks(const std::vector<ChunkInfo>& chunks, const Visitor& each,
                               Skipped* skipped) {
  for (auto next = chunks.begin(); next != chunks.end();) {
    if (next->value_bytes == 0) {
      // Without a checksum the value proves nothing, but the error says whether it has expired.
      const Status why = client_->GetChunk(bucket_, next->key).status();
      RETURN_IF_ERROR(ReadMissing(*next++, why, each, skipped));
      continue;
    }
    const auto end = std::ranges::find(next, chunks.end(), 0U, &ChunkInfo::value_bytes);
    const std::vector<ChunkInfo> listed(std::exchange(next, end), end);
    Status failure;
    RETURN_IF_ERROR(client_->ReadChunks(bucket_, listed, [&](std::size_t i, StatusOr<Bytes> value) {
      failure = value.ok() ? Take(listed[i].key, std::move(value), each, skipped)
                           : ReadMissing(listed[i], value.status(), each, skipped);
      return failure.ok();
    }));
    RETURN_IF_ERROR(failure);
  }
  return OkStatus();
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

Status BatchReader::TakeListed(const ChunkKey& key, StatusOr<Bytes> value, const Visitor& each,
                               Skipped* skipped) {
  if (value.status().code() == StatusCode::kNotFound) {
    return Unavailable(
        "chunk {}: not found on its replicas, although its second's manifest lists it",
        ToString(key));
  }
  return Take(key, std::move(value), each, skipped);
}

// The batch may be old, so a new list decides whether the chunk is lost, replaced, or gone.
Status BatchReader::ReadMissing(const ChunkInfo& missing, const Status& why, const Visitor& each,
                                Skipped* skipped) {
  if (!why.ok() && why.code() != StatusCode::kNotFound && why.code() != StatusCode::kDataLoss) {
    return why;
  }
  const ChunkKey& key = missing.key;
  const EpochRange range{.first = key.epoch, .limit = Epoch(key.epoch.value() + 1)};
  ASSIGN_OR_RETURN(const SecondsAnswer page, ClientBucketStore(client_).ListSeconds(
                                                 bucket_, range, {.lost = LostChunks::kListed}));
  std::vector<ChunkInfo> remainders;
  for (const Second& second : page.seconds) {
    for (const ChunkInfo& chunk : second.chunks) {
      if (chunk.key == key) {
        if (missing.value_bytes != 0) return TakeListed(key, why, each, skipped);
        return TakeListed(key, ReadListedChunk(client_, bucket_, chunk), each, skipped);
      }
      if (IsRemainderOf(chunk.key, key)) remainders.push_back(chunk);
    }
  }
  const bool has_expired = SaysExpired(why);
  const bool is_removed = SaysRemoved(why) || Contains(page.removed, key);
  if (has_expired) skipped->newest_expired = key.epoch;
  if (!skipped->oldest_gone && (has_expired || !is_removed)) skipped->oldest_gone = key.epoch;
  if (!has_expired && !is_removed) skipped->vanished.insert(key);
  return reading_ == BatchReading::kEvents ? ReadChunks(remainders, each, skipped) : OkStatus();
}

}  // namespace carillon
