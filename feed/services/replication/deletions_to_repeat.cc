#include "feed/services/replication/deletions_to_repeat.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "feed/services/copy/time_text.h"

namespace carillon {
namespace {

// Between the clocks of the service and of the two clusters.
constexpr std::uint64_t kClockSkewSeconds = 5;
// A status has room for both.
constexpr int kMaxDeletionsToRepeat = 40;
constexpr int kMaxUpstreamDeletions = 20;

bool IsOfDc(const v1::Deletion& deletion, const std::string& dc) {
  return deletion.dc().empty() || deletion.dc() == dc;
}

// Beyond `limit`, one entry without a job and without filters stands for all others.
void AddDeletion(v1::Deletion deletion, int limit, Deletions* all) {
  const auto find = [&] { return std::ranges::find(*all, deletion.job(), &v1::Deletion::job); };
  if (find() == all->end() && all->size() >= limit) {
    deletion.clear_job();
    deletion.clear_filter_hashes();
  }
  const auto entry = find();
  if (entry == all->end()) return all->Add(std::move(deletion));
  entry->set_from(std::min(entry->from(), deletion.from()));
  entry->set_to(std::max(entry->to(), deletion.to()));
  entry->set_created_at(std::max(entry->created_at(), deletion.created_at()));
  const bool is_running = entry->finished_at() == 0 || deletion.finished_at() == 0;
  entry->set_finished_at(is_running ? 0 : std::max(entry->finished_at(), deletion.finished_at()));
}

// Of the source and of the clusters before it, oldest first.
std::vector<v1::Deletion> DeletionsOfDc(const DeletionsOfClusters& clusters,
                                        const std::string& dc) {
  std::vector<v1::Deletion> all(clusters.source.begin(), clusters.source.end());
  if (clusters.upstream) {
    const Deletions& more = clusters.upstream->upstream_deletions();
    all.insert(all.end(), more.begin(), more.end());
  }
  std::erase_if(all, [&](const v1::Deletion& one) { return !IsOfDc(one, dc); });
  std::ranges::stable_sort(all, {}, &v1::Deletion::created_at);
  return all;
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
  Deletions passed_on;
  std::vector<v1::Deletion> all = DeletionsOfDc(clusters, status->dc());
  std::for_each(all.rbegin(), all.rend(), [&](v1::Deletion newer) {
    newer.clear_dc();  // all are of the status's dc, whose name may be long
    AddDeletion(std::move(newer), kMaxUpstreamDeletions, &passed_on);
  });
  for (v1::Deletion& deletion : all) {
    const std::uint64_t end = deletion.finished_at();
    const bool is_examined = end != 0 && end + kClockSkewSeconds < link->deletions_examined_to();
    if (is_examined) continue;
    deletion.set_from(std::max(deletion.from(), only.first.value()));
    Epoch missed_to;
    if (end != 0) {
      ASSIGN_OR_RETURN(missed_to, clusters.find_missed(deletion));
    }
    deletion.set_to(std::min(deletion.to(), std::max(only.limit, missed_to).value()));
    candidates.Add(std::move(deletion));
  }

  Deletions open;
  for (const v1::Deletion& deletion : candidates) {
    if (deletion.created_at() <= link->deletions_dismissed_to()) continue;
    const EpochRange rest = UnrepeatedRange(deletion, clusters, *status);
    if (rest.first >= rest.limit) continue;
    ASSIGN_OR_RETURN(const bool has_events, clusters.has_events(rest));
    if (has_events) AddDeletion(deletion, kMaxDeletionsToRepeat, &open);
  }
  *link->mutable_deletions_to_repeat() = std::move(open);
  *link->mutable_upstream_deletions() = std::move(passed_on);
  const std::uint64_t applied = std::max(link->deletions_examined_to(), clusters.applied_until);
  link->set_deletions_examined_to(
      clusters.upstream ? std::min(applied, clusters.upstream->deletions_examined_to()) : applied);
  return OkStatus();
}

std::string DescribeDeletionToRepeat(const v1::Copy& status, const v1::Deletion& deletion) {
  const std::string range = fmt::format("--dc {} --from {} --to {}", status.dc(),
                                        TimeText(deletion.from()), TimeText(deletion.to()));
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
