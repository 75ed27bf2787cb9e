#include "server/query/run/summary_readers.h"

#include <algorithm>

#include "base/time/event_time.h"

namespace carillon {

StatusOr<EpochSet> CountReader::Read(const EpochRange& range) {
  RETURN_IF_ERROR(state_->ReadWatermark(range));
  const std::uint64_t last = range.limit.value() - 1;
  EpochRange whole = range;  // without the seconds that the range of time cuts
  const auto start_of = [](Epoch epoch) {
    return static_cast<std::int64_t>(epoch.value()) * kSecondUs;
  };
  if (start_of(range.first) < state_->source->times.first)
    whole.first = Epoch(range.first.value() + 1);
  if (start_of(range.limit) > state_->source->times.limit)
    whole.limit = std::max(whole.first, Epoch(last));
  BlockCounter counter(state_->source, state_->partial.get());
  const auto read_counts = [&] {
    return counts_->Read(state_->source->bucket, whole, &counter, [this] {
      state_->ReportProgress();
      return state_->CheckCancelled();
    });
  };
  ASSIGN_OR_RETURN(EpochSet left, AwaitList(*state_->request, state_->store->clock(), read_counts));
  state_->explanation.summed = counter.events();
  state_->answer.progress.listed_events += counter.events();
  left.Add({.first = range.first, .limit = whole.first});
  left.Add({.first = whole.limit, .limit = range.limit});
  return left;
}

StatusOr<EpochSet> ViewReader::Read(const EpochRange& range) {
  const MaintainedView view{
      .name = state_->source->view, .sql = sql_, .bucket = state_->source->bucket};
  // Hours before the range are left out by the query, if no group has events of two days.
  const auto find_cover = [&] {
    return checker_->CoverOf(view, range, sql::GroupsWithinDays(*state_->source),
                             state_->request->allow_partial);
  };
  ASSIGN_OR_RETURN(const ViewChecker::Cover cover, state_->RetryPartialList(find_cover));
  state_->answer.partial = cover.partial;
  if (cover.gap) state_->view_gap = ShortfallOfViewGap(view.name, cover.gap->range());
  const Status status = groups_->Read(cover.kept, state_->partial.get());
  state_->met_removal = status.code() == StatusCode::kNotFound;
  RETURN_IF_ERROR(status);
  for (const ChunkInfo& piece : cover.kept) {
    const std::uint64_t seconds = IsDay(piece.key) ? ViewPiece::kDay : ViewPiece::kHour;
    state_->summarized.Add(ViewPiece{piece.key.epoch.value(), seconds}.range());
  }
  state_->explanation.kept += cover.kept.size();
  EpochSet left;
  for (const EpochRange& missing : cover.missing) left.Add(missing);
  return left;
}

}  // namespace carillon
