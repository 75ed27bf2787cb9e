#include "collector/pipeline/outbox_writer.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include "base/process/log.h"

namespace carillon {
namespace {

constexpr Duration kRetryAfter = std::chrono::seconds(1);

}  // namespace

void OutboxWriter::Add(std::vector<NewChunk> chunks, Instant commit_at) {
  commit_at_.insert(commit_at_.end(), chunks.size(), commit_at);
  chunks_.insert(chunks_.end(), std::make_move_iterator(chunks.begin()),
                 std::make_move_iterator(chunks.end()));
}

void OutboxWriter::Drop(const std::vector<CoveredEvent>& events) {
  dropped_.insert(dropped_.end(), events.begin(), events.end());
}

// Chunks that are tried again have their numbers already.
StatusOr<std::vector<WaitingChunk>> OutboxWriter::Append() {
  for (NewChunk& chunk : chunks_) {
    if (chunk.chunk.info.key.number != 0) continue;
    ASSIGN_OR_RETURN(chunk.chunk.info.key.number, numbers_->Next());
  }
  return outbox_->Append(chunks_, dropped_);
}

StatusOr<OutboxWrite> OutboxWriter::Write(bool also_dropped_alone) {
  OutboxWrite written;
  if (chunks_.empty() && (dropped_.empty() || !also_dropped_alone)) return written;
  std::sort(dropped_.begin(), dropped_.end());
  StatusOr<std::vector<WaitingChunk>> waiting = Append();
  if (!waiting.ok()) {
    if (outbox_->broken()) return waiting.status();
    LogWarning("outbox: cannot write chunks to the spool: {}; retrying",
               ToString(waiting.status()));
    retry_at_ = clock_->Now() + kRetryAfter;
    written.failure = waiting.status();
    return written;
  }
  written.dropped = std::exchange(dropped_, {});
  for (std::size_t i = 0; i < chunks_.size(); ++i) {
    written.chunks.push_back({.waiting = std::move((*waiting)[i]),
                              .value = std::move(chunks_[i].value),
                              .covered = std::move(chunks_[i].covered),
                              .commit_at = commit_at_[i]});
  }
  chunks_.clear();
  commit_at_.clear();
  return written;
}

StatusOr<WaitingChunk> OutboxWriter::Renumber(OutboxId id) {
  ASSIGN_OR_RETURN(const std::uint64_t old, outbox_->NumberOf(id));
  RETURN_IF_ERROR(numbers_->ChangeWriter(old));
  ASSIGN_OR_RETURN(const std::uint64_t number, numbers_->Next());
  ++renumbered_;
  return outbox_->Renumber(id, number);
}

}  // namespace carillon
