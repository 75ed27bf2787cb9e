#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string_view>

#include "base/bytes.h"
#include "base/status.h"
#include "collector/pipeline/outbox_log.h"
#include "collector/pipeline/send_schedule.h"
#include "collector/pipeline/spool_log.h"

namespace carillon {

// Chunks that the store refuses for good, with the reason: a log that is only appended to; what
// becomes of them is for an operator to say (DeadLetterBox). A chunk may be in it twice when a
// crash came in between.
//
// Threads: one caller at a time, but for the counts.
class DeadLetters {
 public:
  // Errors: as SpoolLog::Open.
  static StatusOr<std::unique_ptr<DeadLetters>> Open(SpoolLogOptions options,
                                                     std::uint64_t max_bytes);

  // Moves a chunk from the outbox to the dead letters. A chunk that is damaged in the outbox is
  // lost. RESOURCE_EXHAUSTED: no more place. Others: as SpoolLog. After an error the chunk still
  // waits in the outbox. If `recode` returns bytes, they replace the chunk's value.
  using Recode = std::function<std::optional<Bytes>(const OutboxChunk&, ByteSpan value)>;
  Status Bury(const ChunkToBury& burial, OutboxLog* outbox, const Recode& recode = {});

  std::uint64_t bytes() const { return log_->bytes(); }
  std::uint64_t damaged() const { return log_->damaged(); }
  // Whether a letter cannot be read without its dictionary, which a deletion may want to remove.
  bool needs_dictionary() const { return needs_dictionary_; }
  // Since Open.
  std::uint64_t letters() const { return letters_; }
  std::uint64_t events() const { return events_; }
  std::uint64_t lost() const { return lost_; }  // chunks that were damaged

 private:
  explicit DeadLetters(std::uint64_t max_bytes) : max_bytes_(max_bytes) {}
  Status Add(std::string_view reason, const SharedBytes& record, std::uint64_t events);

  const std::uint64_t max_bytes_;
  std::unique_ptr<SpoolLog> log_;
  std::atomic<bool> needs_dictionary_{false};
  std::atomic<std::uint64_t> letters_{0};
  std::atomic<std::uint64_t> events_{0};
  std::atomic<std::uint64_t> lost_{0};
};

}  // namespace carillon
