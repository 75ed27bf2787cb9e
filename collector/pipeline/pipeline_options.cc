#include "base/model/chunk_key.h"
#include "collector/pipeline/chunk_numbers.h"
#include "collector/pipeline/pipeline.h"

namespace carillon {

Status Validate(const PipelineOptions& options) {
  if (options.store == nullptr || options.files == nullptr || options.clock == nullptr) {
    return InvalidArgument(
        "internal error: the pipeline's options lack a store, file system, or clock");
  }
  if (!options.directory.starts_with('/')) {
    return InvalidArgument("spool: '{}' is not an absolute path", options.directory);
  }
  RETURN_IF_ERROR(CheckName("dc", options.dc));
  RETURN_IF_ERROR(CheckName("cell", options.cell));
  if (options.max_spool_bytes < kMinSpoolBytes) {
    return InvalidArgument("spool: the size limit is {} bytes, but must be at least {}",
                           options.max_spool_bytes, kMinSpoolBytes);
  }
  if (options.stale_percent < 1 || options.stale_percent > 99) {
    return InvalidArgument("the backlog's share of the sent bytes is {} %, but must be 1..99",
                           options.stale_percent);
  }
  if (options.max_chunk_bytes < 1 || options.max_chunk_bytes > kMaxChunkBytesLimit) {
    return InvalidArgument("the maximum chunk size is {} bytes, but must be 1..{}",
                           options.max_chunk_bytes, kMaxChunkBytesLimit);
  }
  if (options.max_in_flight < 1)
    return InvalidArgument("the number of chunks sent at once must be at least 1");
  if (options.lateness < Duration(0) || options.max_backlog_age <= Duration(0)) {
    return InvalidArgument(
        "the wait for late events must not be negative, and the backlog's maximum age must be "
        "positive");
  }
  if (options.copies && options.copies->peers.empty()) {
    return InvalidArgument("spool replication is enabled, but no peer collector is configured");
  }
  if (options.writer > ChunkNumbers::kMaxWriter) {
    return InvalidArgument("the writer number for chunk keys is {}, but must be at most {}",
                           options.writer, ChunkNumbers::kMaxWriter);
  }
  return OkStatus();
}

}  // namespace carillon
