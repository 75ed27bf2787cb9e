#include "tools/carillon/verbs/cell_writers.h"

namespace carillon {

StatusOr<SecondWriter*> CellWriters::Of(const DcAndCell& cell) {
  if (const auto found = open_.find(cell); found != open_.end()) return found->second.get();
  if (open_.size() == kMaxOpen) RETURN_IF_ERROR(Reopen(options_));
  SecondWriterOptions options = options_;
  options.dc = cell.first;
  options.cell = cell.second;
  // Several cells mean an export, whose events come by time and need little room.
  constexpr std::size_t kShare = 8;
  if (!open_.empty()) options.max_buffered_bytes /= kShare;
  const std::lock_guard lock(mutex_);
  return (open_[cell] = SecondWriter::Create(client_, std::move(options))).get();
}

Status CellWriters::Finish() {
  Status status;
  for (const auto& [cell, writer] : open_) status.Update(writer->Finish());
  return status;
}

Status CellWriters::Reopen(const SecondWriterOptions& options) {
  RETURN_IF_ERROR(Finish());
  const SecondWriterStats all = stats();
  const std::lock_guard lock(mutex_);
  closed_ = all;
  open_.clear();
  options_ = options;
  return OkStatus();
}

SecondWriterStats CellWriters::stats() const {
  const std::lock_guard lock(mutex_);
  SecondWriterStats all = closed_;
  for (const auto& [cell, writer] : open_) {
    const SecondWriterStats one = writer->stats();
    all.events += one.events;
    all.raw_bytes += one.raw_bytes;
    all.chunks += one.chunks;
    all.value_bytes += one.value_bytes;
    all.seconds += one.seconds;
    all.dictionaries += one.dictionaries;
    all.deleted_events += one.deleted_events;
    all.expired_events += one.expired_events;
  }
  return all;
}

}  // namespace carillon
