#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/node/input.h"
#include "server/query/view_pieces.h"

namespace carillon {

// A view, as far as its groups are to be kept.
struct MaintainedView {
  std::string name;
  std::string sql;
  std::string bucket;       // whose events it groups
  std::uint64_t first = 0;  // events before it are partly gone: nothing right can be made of them
  friend bool operator==(const MaintainedView&, const MaintainedView&) = default;
};

// Rules that can be broken, one at a time, to prove that the simulator notices. Only tests set any.
struct ViewMutations {
  bool keeps_what_is_there = false;  // a piece that is kept is never made anew
  bool changes_unheard = false;      // pieces are looked at when it is their turn, and only then
  bool replaces_nothing = false;     // all versions of a piece stay
  friend bool operator==(const ViewMutations&, const ViewMutations&) = default;
};

// Which pieces of views a node looks at, and when: those of which it is the first home. Each of
// them is looked at now and then; at once when members say that its events have changed, when its
// last look failed, and when it became this node's. Pure. One caller at a time. Cost: O(views) for
// each call while nothing is due; O(pieces) in a second in which something is.
class ViewUpkeep {
 public:
  struct Piece {
    std::string view;
    ViewPiece piece;
    friend auto operator<=>(const Piece&, const Piece&) = default;
  };
  // Whether a piece is this node's.
  using IsOurs = std::function<bool(const Piece&)>;

  explicit ViewUpkeep(const ViewMutations& mutations = {}) : mutations_(mutations) {}

  // All that there are now.
  void SetViews(const std::vector<MaintainedView>& views);
  const MaintainedView* Find(const std::string& view) const;
  bool empty() const { return views_.empty(); }

  // What is to be looked at after a change: the hour, and its day when the kept hours changed.
  std::vector<Piece> PiecesOf(const HourName& changed) const;
  void HandleChange(const HourName& changed);
  // Some pieces may have become this node's.
  void HandleNewHomes();

  // What to look at now: what has changed first, then the newest. nullopt: nothing. Each piece that
  // it returns must come back by HandleLooked.
  std::optional<Piece> Next(std::uint64_t now, const IsOurs& is_ours);
  // `took`: seconds. A piece that changes all the time rests nine times as long as a look
  // took, up to half a minute.
  void HandleLooked(const Piece& piece, const Status& status, std::uint64_t now,
                    std::uint64_t took);

 private:
  struct Turn {
    std::uint64_t again = 0;  // seconds since 1970
    std::uint64_t rests_until = 0;
    bool ours = false;
  };
  bool IsOver(const Piece& piece, std::uint64_t now) const;
  void FillRound(std::uint64_t now);

  const ViewMutations mutations_;
  std::map<std::string, MaintainedView> views_;
  std::map<Piece, Turn> turns_;
  std::set<Piece> changed_;
  std::vector<Piece> round_;      // the next one last
  std::uint64_t next_round_ = 0;  // no piece has its turn before
};

}  // namespace carillon
