// What a ClientSecondWriter does, on a compressor, when the key of a put or a commit is refused.

#include <optional>
#include <utility>

#include "base/chunk/chunk_rewrite.h"
#include "base/chunk/chunk_writes.h"
#include "base/model/removed_chunk.h"
#include "client/write/client_second_writer.h"

namespace carillon {

StatusOr<ChunkWrites::Outcome> ClientSecondWriter::Write(ChunkWrites::Order order) {
  order.bucket = options_.bucket;
  order.open = [this](const ChunkKey& key, ByteSpan value) {
    return opener_.Open(options_.bucket, key, value);
  };
  return WriteChunks(&store_, std::move(order));
}

void ClientSecondWriter::Settle(Put put) {
  if (put.numbered_by_lines) {
    const StatusOr<std::optional<ChunkInfo>> stored = StoreLines(put);
    if (!stored.ok()) return HandlePutError(std::move(put), stored.status());
    if (*stored) {
      put.info = **stored;
      return HandleStored(std::move(put));
    }
    const std::lock_guard lock(mutex_);
    put.numbered_by_lines = false;
    put.info.key = ledger_.NextKey(put.info.key.epoch, put.info.key.type, put.info.key.subtype);
  }
  const StatusOr<ChunkWrites::Outcome> outcome =
      Write({.chunks = {{put.info, put.value}}, .keys = ChunkWrites::Keys::kOwn, .commits = false});
  if (!outcome.ok()) return HandlePutError(std::move(put), outcome.status());
  if (!outcome->stored.empty()) {
    put.info = outcome->stored.front();
    return HandleStored(std::move(put));
  }
  {
    const std::lock_guard lock(mutex_);
    acknowledged_.deleted_events += outcome->deleted_events;
  }
  LeaveOut(std::move(put));
}

// The key that follows from these lines may hold them in other bytes, from an interrupted load, or
// hold what a deletion has left of them. nullopt: all their numbers are taken.
StatusOr<std::optional<ChunkInfo>> ClientSecondWriter::StoreLines(const Put& put) {
  ChunkToWrite chunk{put.info, put.value};
  for (int i = 0; i <= kMaxNextNumbers; ++i) {
    const StatusOr<ChunkWrites::Outcome> outcome = Write({.chunks = {chunk},
                                                          .keys = ChunkWrites::Keys::kRestoring,
                                                          .commits = false,
                                                          .accepts = HasOnlyLinesOf});
    if (outcome.status().code() == StatusCode::kAborted) break;
    RETURN_IF_ERROR(outcome.status());
    const ChunkInfo& stored = outcome->stored.front();
    if (stored.raw_bytes == put.info.raw_bytes) return std::optional(stored);
    ASSIGN_OR_RETURN(const Bytes lines,
                     opener_.Open(options_.bucket, stored.key, put.value.view()));
    const StatusOr<ChunkInfo> whole =
        RestoreChunk(&opener_, options_.bucket, stored.key, lines, options_.max_chunk_bytes);
    if (whole.ok()) return std::optional(*whole);
    if (!SaysRemoved(whole.status())) return whole.status();
    chunk.info.key.number = NextChunkNumber(stored.key.number);  // nobody lists that remainder
  }
  return std::optional<ChunkInfo>();
}

void ClientSecondWriter::Settle(const CommitOrder& order) {
  ChunkWrites::Order again{.last = order.commit};
  again.stored = std::exchange(again.last.chunks, {});
  const StatusOr<ChunkWrites::Outcome> outcome = Write(std::move(again));
  std::unique_lock lock(mutex_);
  if (outcome.ok()) acknowledged_.deleted_events += outcome->deleted_events;
  lock.unlock();
  EndCommit(order, outcome.status());
}

}  // namespace carillon
