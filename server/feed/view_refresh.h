#pragma once

#include <optional>
#include <variant>
#include <vector>

#include "server/feed/view_upkeep.h"
#include "server/node/effects.h"

namespace carillon {

// One look at a piece of a view: whether it is kept as it should be, and if not, making it anew.
//
//   Start --> what is kept --hour--> its events are listed --right, or a day that lacks hours--+
//                        \--day----------------\                 |                             v
//                                               \--> made --> stored -----------------------> ended
//
// Each step says the one thing that is to be done next; how that went is told by the call behind
// it. What is kept is a function of the lists, so that any number of nodes may look at once, and
// any of them may stop anywhere. An hour of which events have expired stays as it is, whatever the
// ttl of their bucket says now. Pure. One caller at a time.
class ViewRefresh {
 public:
  struct List {  // -> HandleListed
    std::string bucket;
    EpochRange range;
  };
  struct Make {  // the groups of the events of a range -> HandleMade
    EpochRange range;
  };
  struct Merge {  // the groups of what is kept -> HandleMade; `listed` does not matter
    std::vector<ChunkInfo> kept;
  };
  struct Store {  // a chunk in the place of others, in one commit -> HandleStored
    ChunkKey key;
    SharedBytes partial;
    std::vector<ChunkKey> replaced;
  };
  using Step = std::variant<List, Make, Merge, Store, Status>;  // Status: it has ended

  struct Made {
    Bytes partial;              // sql::Partial::Encode
    ListedSeconds listed = {};  // for it
  };

  ViewRefresh(MaintainedView view, const ViewPiece& piece, const ViewMutations& mutations = {});

  Step Start() const;
  Step HandleListed(const StatusOr<SecondsAnswer>& page);
  Step HandleMade(StatusOr<Made> made);
  Step HandleStored(const Status& status);

 private:
  bool IsRight(std::uint64_t digest) const;
  bool HasOutlivedEvents() const;
  Step ListFrom(Epoch first) const;
  void NoteForeign(const Second& second);
  Step HandleKept();
  Step StoreNext();

  const MaintainedView view_;
  const ViewPiece piece_;
  const ViewMutations mutations_;
  const std::uint64_t of_sql_;
  StoredPieces kept_;
  std::vector<ChunkKey> foreign_;  // in this piece's place, of another SELECT
  bool knows_kept_ = false;
  ListedSeconds listed_;                 // of the events
  std::optional<std::uint64_t> of_day_;  // a digest of its hours
  std::uint64_t digest_ = 0;             // of what is stored
  std::uint64_t version_ = 0;
  int refusals_ = 0;
  SharedBytes partial_;
};

}  // namespace carillon
