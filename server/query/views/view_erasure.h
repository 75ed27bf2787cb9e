#pragma once

#include <functional>
#include <set>
#include <vector>

#include "feed/jobs/chunk_search.h"
#include "feed/jobs/deletion.h"
#include "server/query/views/view_pieces.h"
#include "server/query/views/view_rows.h"

namespace carillon {

// Takes the events of a deletion out of the stored hours and days of one view. The view's follower
// would do so only for an hour whose events are all still there. Design: docs/design/0017-views.md.
//
// Each call may be repeated. Errors: those of the store. Threads: one caller at a time.
class ViewErasure {
 public:
  // `store` outlives it. `view` reads the bucket of `request`.
  ViewErasure(BucketStore* store, MaintainedView view, DeletionRequest request);

  // Call it before anything is deleted. FAILED_PRECONDITION, with the remedy: an hour that cannot
  // be computed again has a value (ViewRows) which DropSelected would keep, and which only the
  // deleted events or the condition have. `search` may be null.
  //
  // Cost: a list of the view. With such hours, it reads them and the deleted events. It then reads
  // further events until it has found each value that both have.
  Status CheckReach(const SearchChunks& search, const std::function<bool()>& is_stopping) const;

  // Removes the stored hours of `seconds` that may lack events, before more are deleted from them.
  // The follower then computes them from the events that are left. An hour stays if it has begun to
  // expire, or if DropSelected will correct it.
  Status ForgetHours(const std::vector<Second>& seconds);

  // The days of the deletion's range that have a stored hour, for the next two functions.
  StatusOr<std::set<ViewPiece>> StoredDays() const;
  // Removes the hours that the deletion has outdated, and their day, if the follower has not
  // replaced them yet. Cost: a list of the day's events.
  Status RemoveOutdated(const ViewPiece& day);
  // Stores the hours that lack events again, without the groups and strings that the condition
  // selects. FAILED_PRECONDITION, with the remedy: an expired hour has such a group or string, but
  // the deletion's range or filter may cover only some of its events.
  Status DropSelected(const ViewPiece& day);

 private:
  bool Overlaps(const ViewPiece& hour) const;
  // Whether the deletion's range and filter take every event of the hour.
  bool Covers(const ViewPiece& hour) const;
  // Whether DropSelected leaves nothing of the deleted events in the hour.
  bool DropsAllOf(const ViewPiece& hour) const { return rows_.selects_groups() && Covers(hour); }
  bool HasAllEvents(const ViewPiece& hour) const;
  StatusOr<StoredPieces> ListPiecesInRange() const;
  StatusOr<Bytes> ReadPiece(const ChunkInfo& piece) const;

  BucketStore* const store_;
  const MaintainedView view_;
  const DeletionRequest request_;
  const ViewRows rows_;
};

}  // namespace carillon
