#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "feed/follower.h"
#include "server/query/views/view_pieces.h"

namespace carillon {

// Computes the GROUP BY groups of a view's SELECT. Make and Merge return the aggregation state as
// an encoded sql::Partial, and may take long. Threads: any, at once.
class ViewComputer {
 public:
  struct Part {
    Bytes partial;
    ListedSeconds listed;  // what it was made from
  };
  virtual ~ViewComputer() = default;
  // Computes the view's GROUP BY aggregation over the events in `range`.
  virtual StatusOr<Part> Make(const MaintainedView& view, const EpochRange& range) = 0;
  // Merges stored pieces, which are the partial results of hours or days.
  virtual StatusOr<Bytes> Merge(const MaintainedView& view,
                                const std::vector<ChunkInfo>& pieces) = 0;
};

// Keeps one view up to date. It stores a partial result (a *piece*) for each hour that has ended
// and has events, newest first, and a merged piece for each day of such hours. A piece depends only
// on the chunks that the manifests list, so a node may stop at any point.
//
// A piece that is outdated and cannot be replaced is removed, and its hour gets a gap mark. So does
// an hour that is computed in an open loss, until that loss is closed. An hour's piece stays
// unchanged once some of its events have expired. For each hour, the view's checkpoint records a
// digest that identifies the stored piece, and is also in that piece's chunk key. Design:
// docs/design/0017-views.md.
class ViewSink final : public Sink {
 public:
  // `store` and `computer` outlive it.
  ViewSink(BucketStore* store, ViewComputer* computer, MaintainedView view);

  // Returns the settings with which the cluster runs the view: its name, its source bucket, and the
  // chunk key of its checkpoint. `cell` becomes the cell label in that key. It differs from the
  // cell of every earlier view of this name, so their checkpoints stay apart.
  static FollowerSpec SpecOf(const MaintainedView& view, const std::string& cell);

  StatusOr<std::uint64_t> Load(const Checkpoint& checkpoint) override;
  StatusOr<Duration> Follow(const Turn& turn) override;
  std::optional<std::uint64_t> NoteIfDone(std::uint64_t hour) const override;
  Backlog BacklogOf(const EpochSet& pending) const override;
  void Unload(const Status& why) override;

 private:
  struct State {
    // For each hour whose stored partial result is up to date: the digest that identifies that
    // result, and is also in the key of the chunk that stores it. 0: the hour has no stored result.
    std::map<std::uint64_t, std::uint64_t> notes;
    // The stored results of hours or days that must be checked even if no event changes, each with
    // the Unix time of its check.
    std::map<ViewPiece, std::uint64_t> due;
    // For each hour or day whose result was slow to compute: the Unix time before which it is not
    // computed again.
    std::map<ViewPiece, std::uint64_t> rests_until;
    std::uint64_t audit_at = 0;
    std::vector<BucketLoss> losses;  // of the source, as of the last audit
    std::uint64_t warmed = 0;        // WarmUp has asked for the seconds before it
    std::string trouble;             // of the last hour, if it is to be tried again
    bool last_was_empty = false;
    bool has_warned = false;
  };

  // FirstHour: the start of the oldest hour that can still be computed from events. FirstStored:
  // the start of the oldest hour whose partial result is within the ttl of the bucket that stores
  // the view's results.
  std::uint64_t FirstHour() const;
  std::uint64_t FirstStored() const;
  Status Audit();
  void WarmUp(const EpochSet& pending, std::uint64_t now);
  StatusOr<std::optional<ViewPiece>> NextPiece(EpochSet* pending, std::uint64_t now);
  void Refresh(const ViewPiece& piece);
  Status RefreshHour(const ViewPiece& hour);
  Status RefreshDay(const ViewPiece& day);
  bool IsInLoss(const ViewPiece& hour) const;
  // `next` has no groups yet.
  Status Replace(const StoredPieces& stored, NewPiece next, const StatusOr<Bytes>& partial);
  Status LeaveOnlyGap(const StoredPieces& stored, const ViewPiece& hour);

  BucketStore* const store_;
  ViewComputer* const computer_;
  const MaintainedView view_;
  const std::uint64_t of_sql_;
  State state_;
};

}  // namespace carillon
