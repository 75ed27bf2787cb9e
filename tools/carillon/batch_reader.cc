#include "tools/carillon/batch_reader.h"

#include <algorithm>

#include "base/model/event_origin.h"
#include "client/read/client_bucket_store.h"
#include "tools/carillon/session.h"

namespace carillon {

Status BatchReader::Read(const TakenBatch& batch, const Visitor& each, std::uint64_t* damaged) {
  constexpr std::size_t kAtOnce = 64;  // values of one call
  *damaged = 0;
  for (std::size_t at = 0; at < batch.chunks.size(); at += kAtOnce) {
    const auto first = batch.chunks.begin() + static_cast<std::ptrdiff_t>(at);
    const std::size_t count = std::min(kAtOnce, batch.chunks.size() - at);
    RETURN_IF_ERROR(ReadChunks({first, first + static_cast<std::ptrdiff_t>(count)}, each, damaged));
  }
  return OkStatus();
}

Status BatchReader::ReadChunks(const std::vector<ChunkKey>& keys, const Visitor& each,
                               std::uint64_t* damaged) {
  Status failure;
  RETURN_IF_ERROR(
      client_->GetChunks(bucket_, keys, [&](const ChunkKey& key, StatusOr<Bytes> value) {
        if (!failure.ok()) return;
        if (value.status().code() == StatusCode::kNotFound) {
          failure = ReadRemainders(key, each, damaged);
          return;
        }
        if (value.ok()) value = decoder_.Decode(key, *value);
        const StatusCode code = value.status().code();
        if (value.ok()) {
          failure = each(key, *std::move(value));
        } else if (code == StatusCode::kDataLoss || code == StatusCode::kNotFound) {
          ++*damaged;
          PrintError(fmt::format("skipped chunk {}: {}", ToString(key), Explain(value.status())));
        } else {
          failure = value.status();
        }
      }));
  return failure;
}

// Of a chunk that is not found. One that is listed will be found later.
Status BatchReader::ReadRemainders(const ChunkKey& key, const Visitor& each,
                                   std::uint64_t* damaged) {
  const EpochRange range{.first = key.epoch, .limit = Epoch(key.epoch.value() + 1)};
  ASSIGN_OR_RETURN(const SecondsAnswer page,
                   ClientBucketStore(client_).ListSeconds(bucket_, range, {}));
  std::vector<ChunkKey> remainders;
  for (const Second& second : page.seconds) {
    for (const ChunkInfo& chunk : second.chunks) {
      if (chunk.key == key) {
        return Unavailable(
            "chunk {}: not found on its replicas, although its second's manifest lists it",
            ToString(key));
      }
      if (IsRemainderOf(chunk.key, key)) remainders.push_back(chunk.key);
    }
  }
  if (reading_ != BatchReading::kEvents || remainders.empty()) return OkStatus();
  return ReadChunks(remainders, each, damaged);
}

}  // namespace carillon
