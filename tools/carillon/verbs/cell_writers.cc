#include "tools/carillon/verbs/cell_writers.h"

#include <algorithm>

#include "base/model/epoch_set.h"
#include "base/time/backoff.h"
#include "client/write/client_second_writer.h"

namespace carillon {

StatusOr<SecondWriter*> CellWriters::Of(const DcAndCell& cell, Epoch epoch) {
  ASSIGN_OR_RETURN(const Cell* const open, Open(cell));
  open->dc->seals.NoteEvents(epoch);
  NoteRead(open->dc, epoch);
  return open->writer.get();
}

void CellWriters::NoteRead(const std::string& dc, Epoch epoch) {
  if (read_at_) NoteRead(&DcOf(dc), epoch);
}

void CellWriters::NoteRead(Dc* dc, Epoch epoch) const {
  if (read_at_ && epoch > FinishedAt(*read_at_)) dc->has_punctual_events = true;
}

CellWriters::Dc& CellWriters::DcOf(const std::string& dc) {
  return dcs_.try_emplace(dc, client_, options_, dc).first->second;
}

StatusOr<CellWriters::Cell*> CellWriters::Open(const DcAndCell& cell) {
  if (const auto found = open_.find(cell); found != open_.end()) return &found->second;
  if (open_.size() == kMaxOpen) RETURN_IF_ERROR(Reopen(options_));
  SecondWriterOptions options = options_;
  options.dc = cell.first;
  options.cell = cell.second;
  // Several cells mean an export, whose events come by time and need little room.
  constexpr std::size_t kShare = 8;
  if (!open_.empty()) options.max_buffered_bytes /= kShare;
  Cell opened{.writer = std::make_unique<ClientSecondWriter>(
                  client_, std::move(options), ClientSecondWriter::Sealing::kByCaller),
              .dc = &DcOf(cell.first)};
  const std::lock_guard lock(mutex_);
  return &(open_[cell] = std::move(opened));
}

bool CellWriters::HandlePipeRead(Epoch now) {
  if (!read_at_) {
    DcOf(options_.dc);
    sealed_ = FinishedAt(now);
    dismiss_at_ = SystemClock().Now() + WriterSeals::kReturnTime;
  }
  // A reader of logs holds its last entry until the next read. So if the load was blocked since
  // that read, the seal must not pass the time of that read yet.
  const Epoch before = std::exchange(read_at_, now).value_or(now);
  sealable_ = FinishedAt(std::min(now, Epoch(before.value() + 1)));
  bool is_live = false;
  for (auto& [name, dc] : dcs_) {
    if (dc.has_punctual_events) dc.seals.Join(now);
    if (SystemClock().Now() >= dismiss_at_) dc.seals.DismissPredecessors();
    is_live = is_live || dc.has_punctual_events;
  }
  return is_live && now != sealed_at_;
}

EpochRange CellWriters::SecondsToSeal() const {
  const bool is_live =
      std::ranges::any_of(dcs_, [](const auto& dc) { return dc.second.has_punctual_events; });
  return is_live ? EpochsFrom(sealed_.value() + 1, std::max(sealed_, sealable_).value() + 1)
                 : EpochRange();
}

Status CellWriters::FinishAndSeal(std::optional<Epoch> held) {
  RETURN_IF_ERROR(Finish());
  sealed_ = held ? Epoch(held->value() - 1) : sealable_;
  sealed_at_ = read_at_.value_or(sealed_at_);
  for (auto& [name, dc] : dcs_) {
    if (dc.has_punctual_events) {
      dc.seals.SendSeal(sealed_);
    } else {
      dc.seals.Leave(WriterSeals::End::kForNow, sealed_at_);
    }
  }
  return OkStatus();
}

Status CellWriters::HandleFileRead() {
  if (!read_at_) return OkStatus();
  for (auto& [name, dc] : dcs_) dc.has_punctual_events = false;
  RETURN_IF_ERROR(FinishAndSeal());
  read_at_.reset();
  return OkStatus();
}

void CellWriters::Leave(const Status& finished, Epoch now) {
  if (IsAway(finished)) return;  // a last seal would only wait for the same timeout
  const auto end = finished.ok() ? WriterSeals::End::kFinally : WriterSeals::End::kBroken;
  for (auto& [name, dc] : dcs_) dc.seals.Leave(end, now);
}

Status CellWriters::Finish() {
  Status status;
  for (const auto& [name, cell] : open_) status.Update(cell.writer->Finish());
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
  for (const auto& [name, cell] : open_) {
    const SecondWriterStats one = cell.writer->stats();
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
