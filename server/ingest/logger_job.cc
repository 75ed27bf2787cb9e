#include <algorithm>
#include <utility>

#include "base/checksum.h"
#include "base/chunk/chunk_codec.h"
#include "base/model/bucket_edges.h"
#include "base/model/epoch_refusal.h"
#include "base/process/log.h"
#include "base/time/backoff.h"
#include "server/ingest/blob.h"
#include "server/ingest/ingest_job.h"

namespace carillon {
namespace {

// Stores and seals a logger's second: a blob under the logger's own key, or a writer's second.
class LoggerJob final : public IngestJob {
 public:
  using IngestJob::IngestJob;

 private:
  Epoch epoch() const { return request().blob ? request().blob->epoch : request().second->epoch; }

  // "blob KEY", or "second 7 of writer web7".
  std::string Subject() const {
    if (request().blob) return "blob " + ToString(*request().blob);
    return fmt::format("second {} of writer {}", epoch(), request().second->writer);
  }

  Status CheckEpoch() const {
    const std::uint64_t now = WallSeconds(core()->clock().WallNow());
    if (epoch() < EdgesOf({.ttl_seconds = bucket().ttl_seconds}, now).shown) {
      return InvalidArgument("epoch {} is older than the bucket's ttl of {}; it is now {}", epoch(),
                             FormatTtl(bucket().ttl_seconds), now);
    }
    if (epoch().value() > now + max_future_seconds()) {
      return InvalidArgument("epoch {} is more than {} s in the future; it is now {}", epoch(),
                             max_future_seconds(), now);
    }
    return OkStatus();
  }

  // Returns the logger's zstd frame, if that can be a chunk's value.
  StatusOr<SharedBytes> UnpackFrame() {
    if (request().coding == ContentCoding::kZstd) {
      std::optional<Bytes> lines =
          DecodeStorableFrame(request().body, {.max_bytes = IngestService::kMaxBodyBytes});
      if (lines) return SharedBytes(std::exchange(request().body, *std::move(lines)));
    }
    RETURN_IF_ERROR(Unpack());
    return SharedBytes();
  }

  // The body and its chunks take twice the body's size.
  Status CoverBodyAnd(std::size_t bytes) {
    return memory().Cover((2 * request().body.size()) + bytes);
  }
  ParsingRoom RoomToParse() {
    return [this](std::size_t bytes) { return CoverBodyAnd(bytes); };
  }

  Status CutBlob(SharedBytes frame, ChunkWrites::Order* order) {
    ASSIGN_OR_RETURN(ChunkToWrite chunk,
                     ChunkOfBlob(*request().blob, request().body, std::move(frame),
                                 bucket().max_chunk_bytes, RoomToParse()));
    counts_.accepted = chunk.info.events;
    order->keys = ChunkWrites::Keys::kFixed;
    if (counts_.accepted > 0) {
      order->chunks.push_back(std::move(chunk));
    } else if (!request().seal) {
      counts_.warnings.emplace_back(
          "the blob is empty, so nothing is stored; if this is a retry, the client has not sent "
          "the "
          "body again");
    }
    return OkStatus();
  }

  Status CutSecond(const SharedBytes& frame, ChunkWrites::Order* order) {
    ASSIGN_OR_RETURN(WriterChunks cut, CutWriterSecond(request().body, frame,
                                                       {.second = *request().second,
                                                        .target = request().target,
                                                        .generation = generation(),
                                                        .max_chunk_bytes = bucket().max_chunk_bytes,
                                                        .room = RoomToParse()}));
    counts_ = std::move(cut.counts);
    order->chunks = std::move(cut.chunks);
    order->recut = std::move(cut.recut);
    return OkStatus();
  }

  Status Begin(const ClusterState& state) override {
    ChunkWrites::Order order{
        .last = {.epoch = epoch(), .dc = request().target.dc, .seal = request().seal}};
    ASSIGN_OR_RETURN(SharedBytes frame, UnpackFrame());
    if (request().blob && !frame.view().empty()) order.other_crc = Crc32c(frame.view());
    // Only for an unfinished upgrade from 0.10.0: its entries cannot show that two attempts with
    // different bytes have the same events, so each attempt must make the same bytes.
    if (state.level < kLevelOfLinesCrcs && bucket().AcksWanted() == 1 && state.members.size() > 1) {
      frame = {};
    }
    RETURN_IF_ERROR(CheckEpoch());
    RETURN_IF_ERROR(CoverBodyAnd(0));
    RETURN_IF_ERROR(request().blob ? CutBlob(std::move(frame), &order) : CutSecond(frame, &order));
    return Write(std::move(order), PutTurns::kIfTieLasts);
  }

  std::optional<std::uint64_t> RepeatWrittenAt() const override { return 0; }

  Status HandleWritten(const ChunkWrites::Outcome& outcome) override {
    counts_.deleted = outcome.deleted_events + outcome.refused_events;
    counts_.already_stored =
        counts_.accepted > 0 && !outcome.has_new_chunks && outcome.refused_events == 0;
    counts_.is_late = outcome.is_late;
    std::vector<std::string>& warnings = counts_.warnings;
    if (outcome.refused_events > 0) {
      warnings.push_back(fmt::format(
          "{} of the events of {} are not stored: a deletion covers them, and their second lies in "
          "a loss, where late events cannot be told from a repeat",
          outcome.refused_events, Subject()));
    } else if (outcome.deleted_events > 0 && request().blob) {
      warnings.push_back(
          fmt::format("nothing is stored: a deletion has changed {}; send further events of this "
                      "second under the next chunk number",
                      ToString(*request().blob)));
    }
    if (outcome.is_late) {
      warnings.push_back(fmt::format(
          "the events of {} are stored as late, because that second was complete, or this writer "
          "had sealed it. Readers get them as late events",
          Subject()));
    }
    return Succeed(std::move(counts_));
  }

  // Counts the events that a repeat would not store either; at least one. A logger that must repeat
  // its request stays a live writer.
  Status HandleFailure(Status error) override {
    if (SaysEpochIsAhead(error)) error = Unavailable("{}", Message(error));
    if (IsAway(error) || error.code() == StatusCode::kResourceExhausted) {
      if (const std::optional<Seal>& seal = request().seal) {
        core()->node()->HandleWriterAttempt(
            {.bucket = bucket_name(), .dc = request().target.dc, .seal = *seal});
      }
      return error;
    }
    const std::size_t lines = ForEachEvent(request().body, [](std::string_view) { return true; });
    core()->metrics()->CountRejectedEvents(std::max<std::size_t>({counts_.accepted, lines, 1}));
    if (workers().rejections.Take(SystemClock().Now())) {
      LogWarning("refused {} for bucket {}: {}", Subject(), bucket_name(), Message(error));
    }
    // The second has expired since CheckEpoch. To a client, OUT_OF_RANGE means "too large".
    if (error.code() == StatusCode::kOutOfRange && !CheckEpoch().ok()) return CheckEpoch();
    return error;
  }

  PostCounts counts_;
};

}  // namespace

std::shared_ptr<IngestJob> MakeLoggerJob(IngestJob::Parts parts) {
  return std::make_shared<LoggerJob>(std::move(parts));
}

}  // namespace carillon
