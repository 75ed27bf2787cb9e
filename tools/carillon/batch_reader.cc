#include "tools/carillon/batch_reader.h"

#include <algorithm>

#include "tools/carillon/session.h"

namespace carillon {

Status BatchReader::Read(const TakenBatch& batch,
                         const std::function<Status(const ChunkKey&, Bytes)>& each,
                         std::uint64_t* damaged) {
  constexpr std::size_t kAtOnce = 64;  // values of one call
  *damaged = 0;
  for (std::size_t at = 0; at < batch.chunks.size(); at += kAtOnce) {
    const auto first = batch.chunks.begin() + static_cast<std::ptrdiff_t>(at);
    const std::size_t count = std::min(kAtOnce, batch.chunks.size() - at);
    const std::vector<ChunkKey> keys(first, first + static_cast<std::ptrdiff_t>(count));
    Status failure;
    RETURN_IF_ERROR(
        client_->GetChunks(bucket_, keys, [&](const ChunkKey& key, StatusOr<Bytes> value) {
          if (!failure.ok()) return;
          if (value.status().code() == StatusCode::kNotFound) {
            const StatusOr<bool> is_listed = IsListed(key);
            if (!is_listed.ok()) failure = is_listed.status();
            if (is_listed.ok() && *is_listed) failure = Unavailable("{}: not found", ToString(key));
            return;
          }
          if (value.ok()) value = decoder_.Decode(key, *value);
          const StatusCode code = value.status().code();
          if (value.ok()) {
            failure = each(key, *std::move(value));
          } else if (code == StatusCode::kDataLoss || code == StatusCode::kNotFound) {
            ++*damaged;
            PrintError(fmt::format("skipped {}: {}", ToString(key), Explain(value.status())));
          } else {
            failure = value.status();
          }
        }));
    RETURN_IF_ERROR(failure);
  }
  return OkStatus();
}

// One that is not found though it is listed will be found later.
StatusOr<bool> BatchReader::IsListed(const ChunkKey& key) {
  ListQuery query{.bucket = bucket_,
                  .range = {.first = key.epoch, .limit = Epoch(key.epoch.value() + 1)}};
  ASSIGN_OR_RETURN(const SecondsPage page, client_->ListSeconds(query));
  return std::any_of(page.seconds.begin(), page.seconds.end(), [&](const Second& second) {
    return std::any_of(second.chunks.begin(), second.chunks.end(),
                       [&](const ChunkInfo& chunk) { return chunk.key == key; });
  });
}

}  // namespace carillon
