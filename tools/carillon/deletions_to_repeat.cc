#include "tools/carillon/deletions_to_repeat.h"

#include <algorithm>
#include <utility>

#include "tools/carillon/input/time_text.h"

namespace carillon {
namespace {

// Between the clocks of the service and of the two clusters.
constexpr std::uint64_t kClockSkewSeconds = 5;
constexpr int kMaxDeletionsToRepeat = 40;  // a status has room for them

bool IsOfDc(const v1::Deletion& deletion, const std::string& dc) {
  return deletion.dc().empty() || deletion.dc() == dc;
}

// Beyond the limit, the last entry stands for its job and all later ones.
void AddDeletionToRepeat(v1::Deletion deletion, Deletions* all) {
  if (std::ranges::count(*all, deletion.job(), &v1::Deletion::job) == 0 &&
      all->size() < kMaxDeletionsToRepeat) {
    *all->Add() = std::move(deletion);
    return;
  }
  v1::Deletion& entry =
      *std::ranges::find(all->begin(), all->end() - 1, deletion.job(), &v1::Deletion::job);
  entry.set_from(std::min(entry.from(), deletion.from()));
  entry.set_to(std::max(entry.to(), deletion.to()));
  entry.set_created_at(std::max(entry.created_at(), deletion.created_at()));
}

}  // namespace

Status UpdateDeletionsToRepeat(const DeletionsOfClusters& clusters, v1::Copy* status) {
  v1::Replication* const link = status->mutable_replication();
  const EpochRange& only = clusters.only_in_target;
  Deletions candidates = link->deletions_to_repeat();
  for (v1::Deletion deletion : clusters.source) {
    const std::uint64_t end = deletion.finished_at();
    const bool is_examined = end != 0 && end + kClockSkewSeconds < link->deletions_examined_to();
    if (is_examined || !IsOfDc(deletion, status->dc())) continue;
    deletion.set_from(std::max(deletion.from(), only.first.value()));
    deletion.set_to(std::min(deletion.to(), only.limit.value()));
    if (deletion.from() < deletion.to()) AddDeletionToRepeat(std::move(deletion), &candidates);
  }

  Deletions open;
  for (const v1::Deletion& deletion : candidates) {
    EpochRange rest = {std::max(Epoch(deletion.from()), only.first), Epoch(deletion.to())};
    for (const v1::Deletion& here : clusters.target) {
      const bool repeats = IsOfDc(here, status->dc()) && here.finished_at() != 0 &&
                           here.created_at() >= deletion.created_at() &&
                           here.from() <= rest.first.value();
      if (!repeats || here.to() <= rest.first.value()) continue;
      rest.first = status->max_lag_seconds() == 0 ? rest.limit : Epoch(here.to());
    }
    if (rest.first >= rest.limit) continue;
    ASSIGN_OR_RETURN(const bool has_events, clusters.has_events(rest));
    if (has_events) *open.Add() = deletion;
  }
  *link->mutable_deletions_to_repeat() = std::move(open);
  link->set_deletions_examined_to(status->current_at());
  return OkStatus();
}

std::string DescribeDeletionToRepeat(const v1::Copy& status, const v1::Deletion& deletion) {
  return fmt::format(
      "the source's deletion {} covers events that only this cluster still keeps: repeat it here, "
      "with --dc {} --from {} --to {}",
      deletion.job(), status.dc(), FormatTime(Epoch(deletion.from())),
      FormatTime(Epoch(deletion.to())));
}

}  // namespace carillon
