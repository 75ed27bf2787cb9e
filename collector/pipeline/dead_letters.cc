#include "collector/pipeline/dead_letters.h"

#include <array>

#include "base/checksum.h"
#include "base/chunk/chunk_codec.h"
#include "base/process/log.h"

namespace carillon {
namespace {

constexpr std::size_t kMaxReasonBytes = 1024;

SharedBytes RecordWithValue(OutboxRecord record, const Bytes& value) {
  record.chunk.info.value_bytes = static_cast<std::uint32_t>(value.size());
  record.chunk.info.value_crc = Crc32c(value);
  return SharedBytes(EncodeOutboxHead(record.chunk, record.covered) + value);
}

}  // namespace

StatusOr<std::unique_ptr<DeadLetters>> DeadLetters::Open(SpoolLogOptions options,
                                                         std::uint64_t max_bytes) {
  std::unique_ptr<DeadLetters> letters(new DeadLetters(max_bytes));
  const auto visit = [&letters](const SpoolItem& item) {
    const StatusOr<DeadLetter> letter = DecodeDeadLetter(item.value);
    const StatusOr<OutboxRecord> record =
        letter.ok() ? DecodeOutboxRecord(letter->record) : letter.status();
    if (record.ok() && DictionaryIdOf(record->value) != 0) letters->needs_dictionary_ = true;
    return OkStatus();
  };
  ASSIGN_OR_RETURN(letters->log_, SpoolLog::Open(std::move(options), visit));
  return letters;
}

// The dead letter is written first: after a crash in between, the chunk is in both logs.
Status DeadLetters::Bury(const ChunkToBury& burial, OutboxLog* outbox, const Recode& recode) {
  const StatusOr<SharedBytes> record = outbox->Read(burial.id);
  if (record.ok()) {
    const auto decoded = DecodeOutboxRecord(record->view());
    const std::uint64_t events = decoded.ok() ? decoded->chunk.info.events : 0;
    const std::optional<Bytes> value =
        decoded.ok() && recode ? recode(decoded->chunk, decoded->value) : std::nullopt;
    RETURN_IF_ERROR(
        Add(ToString(burial.reason), value ? RecordWithValue(*decoded, *value) : *record, events));
    if (decoded.ok() && !value && DictionaryIdOf(decoded->value) != 0) needs_dictionary_ = true;
    if (decoded.ok()) {
      LogWarning("{}: {} is a dead letter: {}", decoded->chunk.tenant,
                 ToString(decoded->chunk.info.key), ToString(burial.reason));
    }
  } else if (record.status().code() == StatusCode::kDataLoss) {
    LogWarning("outbox: a chunk is lost because its record in the spool is damaged: {}",
               ToString(record.status()));
    ++lost_;
  } else {
    return record.status();
  }
  outbox->Done(burial.id);
  return OkStatus();
}

// `record`: as it is in the outbox.
Status DeadLetters::Add(std::string_view reason, const SharedBytes& record, std::uint64_t events) {
  if (log_->bytes() + record.size() > max_bytes_) {
    return ResourceExhausted(
        "no room for another dead letter: the spool has {} bytes of dead letters, at most {} are "
        "allowed",
        log_->bytes(), max_bytes_);
  }
  Rope value(EncodeDeadLetterHead(reason.substr(0, kMaxReasonBytes)));
  value.Append(record);
  std::array<SpoolAppend, 1> records = {SpoolAppend{SpoolKind::kDeadLetter, std::move(value)}};
  RETURN_IF_ERROR(log_->Append(records).status());
  ++letters_;
  events_ += events;
  return OkStatus();
}

}  // namespace carillon
