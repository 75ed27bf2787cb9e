#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <shared_mutex>
#include <string>

#include "base/ingest/body_unpacker.h"
#include "base/process/budget.h"
#include "base/time/clock.h"
#include "server/ingest/event_cutter.h"
#include "server/ingest/writer_second.h"

namespace carillon {

class LostRepeats;
class RequestTrace;
class ServerCore;
struct IngestWorkers;

struct IngestOptions {
  std::size_t memory_bytes = std::size_t{256} << 20;  // for all requests in progress
  std::uint64_t max_future_seconds = 300;             // as the node's
};

struct PostRequest {
  PostTarget target = {};
  std::string idempotency_key = {};  // empty: none
  ContentCoding coding = ContentCoding::kIdentity;
  Bytes body = {};
  std::shared_ptr<RequestTrace> trace = {};
  // If set, the body is a blob (blob.h) with this key, whose dc and cell are those of `target`.
  std::optional<ChunkKey> blob = {};
  std::optional<WriterSecond> second = {};  // if set, the body is that second
  std::optional<Seal> seal = {};            // of either
};

// The request of a writer. An empty `target.cell` is the writer's name. Without a `coding`, the
// body shows its compression. INVALID_ARGUMENT: as Validate.
StatusOr<PostRequest> RequestOfWriter(WriterSecond second, PostTarget target, Bytes body,
                                      ContentCoding coding);

// Stores posted events, blobs, and writers' seconds. Its threads decompress, parse, and compress;
// they start with the first request. A request that waits for the cluster holds no thread. Threads:
// any, at once.
class IngestService {
 public:
  static constexpr std::size_t kMaxBodyBytes = std::size_t{16} << 20;  // decompressed
  // How long a request keeps retrying puts and commits that fail because of a quota, a busy node,
  // or an unavailable replica (ChunkWrites::Handle).
  static constexpr std::chrono::seconds kPatience{20};

  // `core` outlives it. The caller has checked the rights.
  IngestService(ServerCore* core, const IngestOptions& options);
  ~IngestService();  // Stop

  // Calls `done` once, from any thread; it must not block. OK: all accepted events are committed.
  // After an error, those of some seconds may be.
  //
  // ALREADY_EXISTS: a different request has used the same Idempotency-Key. OUT_OF_RANGE: the
  // request is too large. Other errors: as of a put or a commit.
  using Done = std::function<void(StatusOr<PostCounts>)>;
  void Post(PostRequest request, Done done);

  // Waits for the requests in progress, which stop retrying their puts and commits. Later
  // requests are UNAVAILABLE. Requires: the node still runs, unless no request is in progress.
  void Stop();

 private:
  ServerCore* const core_;
  const IngestOptions options_;
  const std::shared_ptr<Budget> memory_;
  const std::unique_ptr<LostRepeats> lost_repeats_;
  std::shared_mutex stop_mutex_;  // Post holds it until its job holds the workers
  bool is_stopped_ = false;
  std::once_flag started_;
  std::shared_ptr<IngestWorkers> workers_;
};

}  // namespace carillon
