#include "server/catalog/refill.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/model/system_buckets.h"

namespace carillon {
namespace {

StatusOr<OldChunk> OldChunkOf(const v1::OldChunk& message) {
  ASSIGN_OR_RETURN(ChunkKey key, ParseChunkKey(message.key()));
  if (IsRemoval(key)) return InvalidArgument("{} is not the key of a chunk", ToString(key));
  return OldChunk{.info = {.key = std::move(key),
                           .raw_bytes = message.raw_bytes(),
                           .value_crc = message.value_crc()},
                  .value = SharedBytes(Bytes(message.value())),
                  .written_at = message.written_at()};
}

RefillRequest::Source SourceOfRefill(v1::RefillSource source) {
  if (source == v1::REFILL_SOURCE_FOLLOWED) return RefillRequest::Source::kFollowed;
  if (source == v1::REFILL_SOURCE_FILE) return RefillRequest::Source::kFile;
  if (source == v1::REFILL_SOURCE_UNSENT) return RefillRequest::Source::kUnsent;
  return RefillRequest::Source::kCopy;
}

}  // namespace

Status ServeRefill(BucketStore* store, bool is_admin, const RunTasks& run,
                   const v1::RefillChunksRequest& request, v1::RefillChunksResponse* response) {
  const std::string& bucket = request.name();
  if (!store->FindBucket(bucket)) return NotFound("no bucket '{}'", bucket);
  if (std::cmp_greater(request.chunks_size(), kMaxRefillChunks)) {
    return InvalidArgument("the request has more than {} chunks", kMaxRefillChunks);
  }
  std::vector<OldChunk> chunks;
  for (const v1::OldChunk& message : request.chunks()) {
    ASSIGN_OR_RETURN(OldChunk chunk, OldChunkOf(message));
    chunks.push_back(std::move(chunk));
  }
  RefillRequest refill{
      .bucket = bucket, .source = SourceOfRefill(request.source()), .is_admin = is_admin};
  if (request.has_as_of()) refill.as_of = request.as_of();
  const auto results = Refill(store, refill, chunks, run);
  const auto may_pass = [](const auto& result) { return MayPassInRefill(result.status()); };
  if (!results.empty() && std::ranges::all_of(results, may_pass)) return results.front().status();
  for (const StatusOr<Refilled>& result : results) {
    v1::RefilledChunk* const message = response->add_chunks();
    message->set_error_code(static_cast<std::uint32_t>(result.status().code()));
    message->set_error(std::string(Message(result.status())));
    if (result.ok()) message->set_deleted_events(result->deleted_events);
  }
  return OkStatus();
}

Status RefillChunks(const CatalogCall& call, const v1::RefillChunksRequest& request,
                    v1::RefillChunksResponse* response) {
  const bool needs_admin = request.has_as_of() || IsSystemBucket(request.name());
  RETURN_IF_ERROR(call.require(needs_admin ? Right::kAdmin : Right::kWrite, request.name()));
  return ServeRefill(call.store(), call.May(Right::kAdmin, request.name()), call.run_tasks, request,
                     response);
}

}  // namespace carillon
