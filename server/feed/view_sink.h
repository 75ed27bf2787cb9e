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

// Computes the groups of a view's SELECT. Both return a sql::Partial's encoding, and may take long.
// Threads: any, at once.
class ViewComputer {
 public:
  struct Part {
    Bytes partial;
    ListedSeconds listed;  // what it was made from
  };
  virtual ~ViewComputer() = default;
  // Computes the groups of the events in `range`.
  virtual StatusOr<Part> Make(const MaintainedView& view, const EpochRange& range) = 0;
  // Merges stored pieces, which are the partial results of hours or days.
  virtual StatusOr<Bytes> Merge(const MaintainedView& view,
                                const std::vector<ChunkInfo>& pieces) = 0;
};

// Stores the groups of one view: each hour that is over and has events, the newest first, and each
// day of such hours. The stored pieces depend only on the lists of chunks, so a node may stop at
// any point.
//
// A piece that is outdated and cannot be replaced is removed. An hour of which events have expired
// stays as it is. For each hour, the checkpoint records the digest that is in the key of its stored
// piece.
// Design: docs/design/0017-views.md.
class ViewSink final : public Sink {
 public:
  // `store` and `computer` outlive it.
  ViewSink(BucketStore* store, ViewComputer* computer, MaintainedView view);

  // `cell`: differs from that of every earlier view of this name.
  static FollowerSpec SpecOf(const MaintainedView& view, const std::string& cell);

  StatusOr<std::uint64_t> Load(const Checkpoint& checkpoint) override;
  StatusOr<Duration> Follow(const Turn& turn) override;
  std::optional<std::uint64_t> NoteIfDone(std::uint64_t hour) const override;
  Backlog BacklogOf(const EpochSet& pending) const override;
  void Unload(const Status& why) override;

 private:
  struct State {
    // By hour: the digest of its piece, if that is up to date.
    std::map<std::uint64_t, std::uint64_t> notes;
    // Pieces to check even if nothing changes, each with the second in which it is due.
    std::map<ViewPiece, std::uint64_t> due;
    // Slow pieces are not computed again before this second.
    std::map<ViewPiece, std::uint64_t> rests_until;
    std::uint64_t audit_at = 0;
    std::uint64_t warmed = 0;  // WarmUp has asked for the seconds before it
    std::string trouble;       // of the last hour, if it is to be tried again
    bool last_was_empty = false;
    bool has_warned = false;
  };

  // The start of the oldest hour that can still be computed from events, and the start of the
  // oldest piece that the view's bucket can still store.
  std::uint64_t FirstHour() const;
  std::uint64_t FirstStored() const;
  Status Audit();
  void WarmUp(const EpochSet& pending, std::uint64_t now);
  StatusOr<std::optional<ViewPiece>> NextPiece(EpochSet* pending, std::uint64_t now);
  void Refresh(const ViewPiece& piece);
  Status RefreshHour(const ViewPiece& hour);
  Status RefreshDay(const ViewPiece& day);
  Status Replace(const StoredPieces& stored, const ViewPiece& piece, const std::string& cell,
                 std::uint64_t digest, const StatusOr<Bytes>& partial);

  BucketStore* const store_;
  ViewComputer* const computer_;
  const MaintainedView view_;
  const std::uint64_t of_sql_;
  State state_;
};

}  // namespace carillon
