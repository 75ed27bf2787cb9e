#include "tools/carillon/deletions_to_repeat.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "tools/carillon/input/time_text.h"

namespace carillon {
namespace {

// Between the clocks of the service and of the two clusters.
constexpr std::uint64_t kClockSkewSeconds = 5;
constexpr int kMaxDeletionsToRepeat = 40;  // a status has room for them

bool IsOfDc(const v1::Deletion& deletion, const std::string& dc) {
  return deletion.dc().empty() || deletion.dc() == dc;
}

// Beyond the limit, one entry without a job and without filters stands for all others.
void AddDeletionToRepeat(v1::Deletion deletion, Deletions* all) {
  const auto find = [&] { return std::ranges::find(*all, deletion.job(), &v1::Deletion::job); };
  if (find() == all->end() && all->size() >= kMaxDeletionsToRepeat) {
    deletion.clear_job();
    deletion.clear_filter_hashes();
  }
  const auto entry = find();
  if (entry == all->end()) return all->Add(std::move(deletion));
  entry->set_from(std::min(entry->from(), deletion.from()));
  entry->set_to(std::max(entry->to(), deletion.to()));
  entry->set_created_at(std::max(entry->created_at(), deletion.created_at()));
}

// The seconds of `deletion` from the first one that the target has kept and has not repeated it in.
EpochRange UnrepeatedRange(const v1::Deletion& deletion, const DeletionsOfClusters& clusters,
                           const v1::Copy& status) {
  std::vector<EpochRange> repeats;
  for (const v1::Deletion& here : clusters.target) {
    const bool is_repeat = IsOfDc(here, status.dc()) && here.finished_at() != 0 && !here.failed() &&
                           here.created_at() >= deletion.created_at() &&
                           std::ranges::includes(deletion.filter_hashes(), here.filter_hashes());
    if (is_repeat) repeats.push_back({Epoch(here.from()), Epoch(here.to())});
  }
  std::ranges::sort(repeats, {}, &EpochRange::first);
  EpochRange rest = {std::max(Epoch(deletion.from()), clusters.only_in_target.first),
                     Epoch(deletion.to())};
  for (const EpochRange& repeat : repeats) {
    if (repeat.first > rest.first || repeat.limit <= rest.first) continue;
    rest.first = status.max_lag_seconds() == 0 ? rest.limit : repeat.limit;
  }
  return rest;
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
    candidates.Add(std::move(deletion));
  }

  Deletions open;
  for (const v1::Deletion& deletion : candidates) {
    if (deletion.created_at() <= link->deletions_dismissed_to()) continue;
    const EpochRange rest = UnrepeatedRange(deletion, clusters, *status);
    if (rest.first >= rest.limit) continue;
    ASSIGN_OR_RETURN(const bool has_events, clusters.has_events(rest));
    if (has_events) AddDeletionToRepeat(deletion, &open);
  }
  *link->mutable_deletions_to_repeat() = std::move(open);
  link->set_deletions_examined_to(status->current_at());
  return OkStatus();
}

std::string DescribeDeletionToRepeat(const v1::Copy& status, const v1::Deletion& deletion) {
  const std::string range =
      fmt::format("--dc {} --from {} --to {}", status.dc(), FormatTime(Epoch(deletion.from())),
                  FormatTime(Epoch(deletion.to())));
  if (deletion.job().empty()) {
    return fmt::format(
        "more deletions cover events that the replication does not reach ({}): repeat here those "
        "of carillon job list in the dc's cluster, and then run carillon replicate dismiss {}",
        range, status.name());
  }
  return fmt::format(
      "the deletion {} covers events that the replication does not reach: take its filters from "
      "carillon job show in the dc's cluster, and repeat it here, with {} --yes",
      deletion.job(), range);
}

}  // namespace carillon
