#include "storage/hole_puncher.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>

#include "base/process/log.h"

namespace carillon {
namespace {

constexpr std::uint64_t kPunchBlock = 4096;
constexpr auto kMaxPunchTime = std::chrono::milliseconds(50);

// The whole blocks inside [first, limit).
std::uint64_t BytesOfBlocks(std::uint64_t first, std::uint64_t limit) {
  const std::uint64_t from = (first + kPunchBlock - 1) / kPunchBlock * kPunchBlock;
  const std::uint64_t to = limit / kPunchBlock * kPunchBlock;
  return from < to ? to - from : 0;
}

// Where the value of a chunk's record begins; behind the longest head, if its own cannot be read.
std::uint64_t ValueOffset(const SegmentReader& reader, const RecordLocation& chunk) {
  Bytes head(kRecordHeaderBytes + kMaxRecordKeyBytes, '\0');
  const std::size_t got = reader.file().ReadAt(chunk.offset, head.size(), head.data()).value_or(0);
  const auto header =
      DecodeRecordHead(ByteSpan(head).substr(0, got), reader.header().salt, chunk.offset);
  if (!header.ok()) return chunk.offset + head.size();
  return chunk.offset +
         (header->value_bytes == 0 ? chunk.record_bytes : kRecordHeaderBytes + header->key_bytes);
}

void LogUnpunched(SegmentId segment, const Status& status) {
  LogWarning("segment {}: cannot free the disk space of removed chunks (hole punching): {}",
             segment, ToString(status));
}

}  // namespace

void HolePuncher::Punch(std::vector<RecordLocation> chunks) {
  std::ranges::sort(chunks);
  std::unique_ptr<WritableFile> file;
  SegmentId open{0};
  const Instant deadline = parts_.options->clock->Now() + kMaxPunchTime;
  for (auto next = chunks.begin(); next != chunks.end(); ++next) {
    if (next != chunks.begin() && parts_.options->clock->Now() > deadline) {
      const CheckedLock lock(&mutex_);
      queued_.insert(queued_.begin(), next, chunks.end());
      return;
    }
    const RecordLocation& chunk = *next;
    // Progress holds no events, and is replaced all the time.
    if (chunk.record_bytes < kPunchBlock &&
        parts_.segments->TtlClassOf(chunk.segment) == kProgressClass) {
      continue;
    }
    const auto reader = parts_.segments->Open(chunk.segment);
    if (!reader.ok()) continue;
    const std::uint64_t from = ValueOffset(**reader, chunk);
    const std::uint64_t limit = chunk.offset + chunk.record_bytes;
    if (from >= limit) continue;
    if (chunk.segment != open || file == nullptr) {
      auto opened =
          parts_.options->files->OpenWritable(parts_.directory->SegmentPath(chunk.segment));
      if (!opened.ok()) {
        LogUnpunched(chunk.segment, opened.status());
        continue;
      }
      file = std::move(*opened);
      open = chunk.segment;
    }
    const Status status = file->PunchHole(from, limit - from);
    has_failed_ = !status.ok();
    if (!status.ok()) {
      LogUnpunched(chunk.segment, status);
      return;
    }
    punched_bytes_ += BytesOfBlocks(from, limit);
  }
}

void HolePuncher::Queue(std::span<const RecordLocation> chunks) {
  const CheckedLock lock(&mutex_);
  queued_.insert(queued_.end(), chunks.begin(), chunks.end());
}

bool HolePuncher::PunchQueued() {
  std::vector<RecordLocation> some;
  {
    const CheckedLock lock(&mutex_);
    const std::size_t count = std::min(queued_.size(), parts_.options->expiry_step_entries);
    const auto limit = queued_.begin() + static_cast<std::ptrdiff_t>(count);
    some.assign(queued_.begin(), limit);
    queued_.erase(queued_.begin(), limit);
  }
  if (some.empty()) return false;
  Punch(std::move(some));
  return true;
}

void HolePuncher::ForgetQueued() {
  const CheckedLock lock(&mutex_);
  queued_.clear();
}

std::size_t HolePuncher::queued() const {
  const CheckedLock lock(&mutex_);
  return queued_.size();
}

}  // namespace carillon
