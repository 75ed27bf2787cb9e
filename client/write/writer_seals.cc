#include "client/write/writer_seals.h"

#include <algorithm>
#include <utility>

#include "base/random.h"
#include "base/time/backoff.h"
#include "client/write/commit_ledger.h"

namespace carillon {

std::uint64_t RandomWriter() {
  return RandomSeed() % CommitLedger::kMaxWriter + 1;
}

Epoch FinishedAt(Epoch now) {
  constexpr std::uint64_t kSecondsBehind = 2;
  return Epoch(std::max(now.value(), kSecondsBehind) - kSecondsBehind);
}

WriterSeals::WriterSeals(Client* client, std::string bucket, std::string dc,
                         const std::string& name)
    : client_(client),
      bucket_(std::move(bucket)),
      dc_(std::move(dc)),
      name_(bucket_, dc_, name),
      may_dismiss_(!name.empty()) {
  if (may_dismiss_) name_.Take();
}

Seal WriterSeals::OwnSeal(Epoch epoch, std::uint64_t marks) {
  Seal seal = SealOf(name_.Take(), epoch, marks);
  seal.process = process_;
  return seal;
}

Commit WriterSeals::CommitOf(Epoch epoch, Seal seal) const {
  return {.bucket = bucket_, .epoch = epoch, .dc = dc_, .chunks = {}, .seal = std::move(seal)};
}

StatusOr<std::optional<Epoch>> WriterSeals::ReadWatermark(Epoch epoch) const {
  ASSIGN_OR_RETURN(const SecondsPage page,
                   client_->ListSeconds({.bucket = bucket_,
                                         .range = {epoch, Epoch(epoch.value() + 1)},
                                         .filter = {.dc = dc_},
                                         .max_chunks = 1,
                                         .allow_partial = true,
                                         .handles_partial = true}));
  for (const auto& [dc, mark] : page.watermarks) {
    if (dc == dc_) return mark;
  }
  return std::nullopt;
}

WriterSeals::Announced WriterSeals::Announce(Epoch epoch) {
  return Register(epoch, /*even_if_complete=*/false);
}

WriterSeals::Announced WriterSeals::Register(Epoch epoch, bool even_if_complete) {
  const StatusOr<std::optional<Epoch>> watermark = ReadWatermark(epoch);
  Announced result{.epoch = epoch, .late_until = watermark.value_or(std::nullopt)};
  result.was_needed = even_if_complete || !result.late_until || *result.late_until < epoch;
  if (!result.was_needed) return result;
  // A user who may only write gets no list. A cluster that hangs gets no second call.
  if (watermark.status().code() == StatusCode::kDeadlineExceeded) {
    result.status = watermark.status();
    return result;
  }
  const Seal seal = OwnSeal(std::min(epoch, result.late_until.value_or(Seal::kNothing)));
  result.status = client_->CommitSecond(CommitOf(epoch, seal));
  return result;
}

void WriterSeals::Handle(const Announced& announced) {
  if (announced.late_until) late_until_ = announced.late_until;
  if (!announced.was_needed) return;
  may_be_live_ = true;
  announced_ = announced_ || announced.status.ok();
  newest_ = std::max(newest_, announced.epoch);
}

void WriterSeals::Stamp(Commit* commit) {
  NoteEvents(commit->epoch);
  if (!commit->seal) return;
  commit->seal = OwnSeal(commit->seal->epoch);
  may_be_live_ = true;  // any seal registers its writer, also one of a complete second
  sealed_ = std::max(sealed_, commit->seal->epoch);
  newest_ = std::max(newest_, commit->epoch);
}

std::vector<Commit> WriterSeals::TakeGoodbye(End end, Epoch now) {
  if (!may_be_live_ && !owes_seal_) return {};
  const Epoch newest = std::max(newest_, last_.value_or(newest_));
  // What is still to come may be complete only when it has come.
  Epoch finished = std::min(std::max(sealed_, last_.value_or(sealed_)), now);
  owes_seal_ = end == End::kForNow && finished == now && sealed_ < now;
  last_ = owes_seal_ ? std::optional(now) : std::nullopt;
  if (owes_seal_) finished = Epoch(now.value() - 1);
  std::vector<Commit> commits;
  if (end != End::kBroken && finished > sealed_) {
    commits.push_back(CommitOf(newest, SealOf(kEndedWriter, finished, Seal::kLeaves)));
  }
  if (may_be_live_) {
    const Epoch sealed = end == End::kBroken ? Seal::kNothing : sealed_;
    commits.push_back(CommitOf(newest, OwnSeal(sealed, Seal::kLeaves)));
  }
  announced_ = may_be_live_ = false;
  late_until_.reset();
  sealed_ = newest_ = Seal::kNothing;
  return commits;
}

// Best effort: the nodes give up a silent writer. A cluster that hangs gets no second call.
void WriterSeals::SendGoodbye(const std::vector<Commit>& commits) const {
  for (const Commit& commit : commits) {
    if (IsAway(client_->CommitSecond(commit))) return;
  }
}

void WriterSeals::DismissPredecessors() {
  if (!std::exchange(may_dismiss_, false)) return;
  const Epoch now(WallSeconds(SystemClock().WallNow()));
  name_.ForEachFree(/*releases=*/!may_be_live_,
                    [&](const std::string& name, WriterName::Lock lock) {
                      client_->CommitSecondAsync(CommitOfLeave(bucket_, dc_, name, now),
                                                 [held = std::move(lock)](const Status&) {});
                    });
}

void WriterSeals::Join(Epoch now) {
  if (!may_be_live_) Handle(Register(now, /*even_if_complete=*/true));
}

void WriterSeals::SendSeal(Epoch epoch) {
  Commit commit = CommitOf(epoch, {.epoch = epoch});
  Stamp(&commit);
  (void)client_->CommitSecond(commit);  // best effort: the next seal includes this one
}

void WriterSeals::Leave(End end, Epoch now) {
  if (!may_be_live_ && last_ && end != End::kBroken && !Covers(*last_)) {
    late_until_ = ReadWatermark(*last_).value_or(std::nullopt);
    owes_seal_ = !Covers(*last_);
  }
  SendGoodbye(TakeGoodbye(end, now));
}

}  // namespace carillon
