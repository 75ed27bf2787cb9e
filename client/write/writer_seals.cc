#include "client/write/writer_seals.h"

#include <algorithm>

namespace carillon {

WriterSeals::Announced WriterSeals::Announce(Epoch epoch) const {
  Announced result;
  const auto page = client_->ListSeconds({.bucket = bucket_,
                                          .range = {epoch, Epoch(epoch.value() + 1)},
                                          .filter = {.dc = dc_},
                                          .max_chunks = 1,
                                          .allow_partial = true});
  if (page.ok()) {
    for (const auto& [dc, mark] : page->watermarks) {
      if (dc == dc_) result.late_until = mark;
    }
  }
  if (result.late_until && epoch <= *result.late_until) return result;
  const Seal seal{.writer = number_, .epoch = result.late_until.value_or(Seal::kNothing)};
  // An error that stays is told by the commit that follows.
  (void)client_->CommitSecond(
      {.bucket = bucket_, .epoch = epoch, .dc = dc_, .chunks = {}, .seal = seal});
  result.announced = true;
  return result;
}

void WriterSeals::Handle(const Announced& announced) {
  announced_ = announced_ || announced.announced;
  if (announced.late_until) late_until_ = announced.late_until;
}

void WriterSeals::Stamp(Commit* commit) {
  last_ = std::max(last_.value_or(commit->epoch), commit->epoch);
  if (commit->seal) commit->seal->writer = number_;
}

std::optional<Commit> WriterSeals::TakeGoodbye(std::uint64_t new_number,
                                               std::uint64_t now_seconds) {
  if (!announced_ || !last_) return std::nullopt;
  // What is still to come may be complete only when it has come.
  const Epoch sealed = std::min(*last_, Epoch(now_seconds));
  const Seal seal{.writer = number_ | Seal::kLeaves, .epoch = std::max(sealed, Seal::kNothing)};
  announced_ = false;
  late_until_.reset();
  number_ = new_number;
  return Commit{.bucket = bucket_, .epoch = *last_, .dc = dc_, .chunks = {}, .seal = seal};
}

}  // namespace carillon
