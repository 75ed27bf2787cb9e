#include <algorithm>
#include <utility>

#include "base/process/log.h"
#include "storage/disk.h"
#include "storage/retention.h"

namespace carillon {
namespace {

constexpr std::size_t kSegmentsCheckedAtOnce = 16;
constexpr std::uint64_t kMinSegmentsPerDisk = 64;
constexpr std::uint64_t kSmallestSegmentBytes = std::uint64_t{1} << 20;
constexpr std::uint64_t kSmallestAllocateBytes = std::uint64_t{64} << 10;

}  // namespace

void Disk::Maintain() {
  const std::lock_guard writing(write_mutex_);
  // Files that were deleted while they are open take writes, and lose them.
  if (const Status there = CheckStillThere(options_.files, directory_); !there.ok()) {
    NoteTrouble(there);
  }
  CheckActiveSegments();
  OpenAgainIfDue();
  const SharedLock lock(index_.mutex());
  if (index_.status().ok()) {
    const std::uint64_t now = NowSeconds();
    if (Writable().ok()) MaintainStreams(now);
    if (Writable().ok()) SaveDamage();
    if (Writable().ok()) KeepIndex(FlushIndexIfDue());
    const auto has_file = [this](SegmentId id) { return HasFile(id); };
    if (Writable().ok() && segments_.FindDeleted(kSegmentsCheckedAtOnce, has_file)) {
      KeepIndex(index_->Flush());  // so that a restart knows of the loss
    }
    segments_.OpenUnopened();
  }
  CheckSpace();
}

void Disk::CheckActiveSegments() {
  const SharedLock lock(index_.mutex());
  for (const auto& [ttl_class, stream] : streams_) {
    const auto active = stream->position();
    if (!active || !Writable().ok() || HasFile(active->segment)) continue;
    NoteTrouble(Unavailable("the file of segment {} was deleted", active->segment));
    // The reopening reports the loss only if the index knows the segment.
    KeepIndex(index_->Flush());
  }
}

// An index that has failed takes no writes until it is opened again.
void Disk::KeepIndex(const Status& status) {
  if (status.ok()) return;
  NoteTrouble(status);
  if (status.code() == StatusCode::kResourceExhausted) space_.HandleNoSpace(status);
}

void Disk::CheckSpace() {
  const StatusOr<DiskSpace> space = space_.Check();
  if (!space.ok()) return LogWarning("{}: {}", directory_.path, ToString(space.status()));
  // Space that each stream allocates ahead must not be what fills the disk.
  const std::uint64_t room =
      space->free_bytes - std::min(space->free_bytes, space_.KeptBytes(*space));
  log_.allocate_bytes =
      std::min(options_.allocate_bytes, std::max(room / 8, kSmallestAllocateBytes));
  // The copy of a segment must fit into what min_free keeps free, also on a small disk.
  log_.segment_bytes =
      std::min(options_.segment_bytes,
               std::max(space->total_bytes / kMinSegmentsPerDisk, kSmallestSegmentBytes));
}

// Syncs what waits for an interval, seals what is old, marks what is synced and has come to rest.
void Disk::MaintainStreams(std::uint64_t now) {
  const bool quiet = log_.next_sequence == last_sequence_;
  for (const auto& [ttl_class, stream] : streams_) {
    const std::uint64_t window = ttl_class == 0 ? options_.segment_window_seconds
                                                : std::min(options_.segment_window_seconds,
                                                           std::uint64_t{450} << (ttl_class - 1));
    Status status = stream->sync_wanted() ? stream->Sync() : OkStatus();
    const bool at_rest = stream->IsAtRest();
    const std::uint64_t since = stream->active_since();
    // Data that never expires gains nothing from more, smaller segments. Begun in the future: the
    // clock was ahead.
    const bool is_old = since != 0 && (since + window <= now || since > now + window);
    const auto active = stream->position();
    const bool is_to_merge = active && active->segment == reclaimer_.segment_to_seal();
    if (status.ok() && (is_to_merge || (ttl_class != 0 && is_old))) {
      status = stream->Seal().status();
    } else if (status.ok() && at_rest) {
      status = stream->Mark();
    }
    if (stream->sync_failed() && Writable().ok()) {
      const auto position = stream->position();
      HandleSyncFailure(status, position ? position->segment : SegmentId(0));
    } else if (!status.ok()) {
      LogWarning("{}: {}", directory_.path, ToString(status));
    }
  }
  last_sequence_ = log_.next_sequence;
  IndexUpdate update(index_.get());
  if (!quiet) RegisterSegments(&update);
  for (const auto& [ttl_class, stream] : streams_) {
    const auto position = quiet ? std::nullopt : stream->position();
    if (position) update.PutPosition(ttl_class, *position);
  }
  scrubber_.Save(&update);
  // Also with nothing to write: RocksDB tells a failure in the background to the next writer.
  KeepIndex(index_->Apply(&update));
}

Status Disk::FlushIndexIfDue() {
  // Small records would take hours to fill the index's buffer, and its memory would grow as long.
  constexpr auto kFlushSlowWritesAfter = std::chrono::minutes(10);
  constexpr std::uint64_t kWorthFlushingBytes = std::uint64_t{1} << 20;
  const Instant now = options_.clock->Now();
  const bool is_slow = now - flushed_at_ >= kFlushSlowWritesAfter &&
                       index_->entries().UnflushedBytes() >= kWorthFlushingBytes;
  if (log_bytes_since_flush_ < options_.flush_log_bytes && !is_slow) return OkStatus();
  RETURN_IF_ERROR(index_->FlushSoon());
  flushed_at_ = now;
  log_bytes_since_flush_ = 0;
  return OkStatus();
}

void Disk::SaveDamage() {
  IndexUpdate update(index_.get());
  damage_.Save(&update);
  if (!update.empty()) KeepIndex(index_->Apply(&update));
}

StoreStats Disk::stats() const {
  StoreStats stats;
  const SegmentTable::Totals totals = segments_.totals();
  stats.segments = totals.segments;
  stats.segment_bytes = totals.sealed_bytes;
  for (const auto& [id, bytes] : totals.unsealed) {
    const auto reader = segments_.Reader(id);
    const std::uint64_t size = reader == nullptr ? bytes : reader->file().Size().value_or(0);
    stats.segment_bytes += size;
    stats.reserved_bytes += size - std::min(size, bytes);
  }
  stats.segments_missing = segments_.missing();
  stats.records_quarantined = damage_.quarantined();
  stats.records_recovered = recovered_;
  stats.torn_tails = torn_;
  stats.index_rebuilds = index_.rebuilds();
  stats.records_repaired = repaired_;
  stats.batches = batches_;
  stats.syncs = syncs_;
  stats.appended_bytes = appended_bytes_;
  stats.punched_bytes = puncher_.punched_bytes();
  reclaimer_.AddStats(&stats);
  {
    const CheckedLock lock(&mutex_);
    stats.removed_chunks = removed_chunks_;
  }
  if (const std::uint64_t at = scrubber_.scrubbed_at()) stats.scrubbed_at[directory_.path] = at;
  const Status trouble = Trouble();
  const bool full = trouble.code() == StatusCode::kResourceExhausted;
  stats.disk_full = space_.full() || full;
  DiskUse& use = stats.use[directory_.path];
  use.shortage = space_.shortage();
  use.refusal = space_.Cause();
  stats.failed = failed_ || !index_.is_open() || (!trouble.ok() && !full);
  if (stats.failed) {
    const Status writable = Writable();
    stats.trouble =
        fmt::format("{}: {}", directory_.path,
                    writable.ok() ? "the disk's index is being opened" : Message(writable));
  } else if (std::string unopened = segments_.Unopened(); !unopened.empty()) {
    stats.trouble = fmt::format("{}: {}", directory_.path, unopened);
  }
  return stats;
}

Status Disk::Close() {
  const std::lock_guard writing(write_mutex_);
  const SharedLock lock(index_.mutex());
  if (index_.get() == nullptr || !index_.is_renumbering()) RETURN_IF_ERROR(index_.status());
  if (!failed_) RETURN_IF_ERROR(Writable());
  while (!failed_ && puncher_.PunchQueued()) {
  }
  IndexUpdate update(index_.get());
  Status result = OkStatus();
  for (const auto& [ttl_class, stream] : streams_) {
    if (failed_) break;
    Status status = stream->Sync();
    if (status.ok()) status = stream->Mark();
    if (result.ok()) result = status;
    if (const auto position = stream->position()) update.PutPosition(ttl_class, *position);
  }
  RegisterSegments(&update);
  scrubber_.Save(&update);
  RETURN_IF_ERROR(result);
  RETURN_IF_ERROR(index_->Apply(&update));
  return index_->Flush();
}

}  // namespace carillon
