#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/status.h"
#include "base/time/clock.h"
#include "ring/consensus/register_messages.h"

namespace carillon {

// Whose a data directory is: what its IDENTITY says.
struct NodeIdentity {
  Uuid cluster;  // nil: the node has asked to be let into a ring, and has not seen it yet
  Uuid node;
  friend bool operator==(const NodeIdentity&, const NodeIdentity&) = default;
};

// What one data directory holds when a node starts.
struct DirectoryFacts {
  std::string path;
  Status status =
      OkStatus();  // not OK: it could not be read whole, and the rest may lack something
  std::optional<NodeIdentity> identity;
  SharedState state;       // null: no cluster state is here
  bool has_boots = false;  // starts of the node are counted here: it has lived
  StateVersion voted;      // the version of its last vote; 0: it has not voted, or the vote is lost
  std::string leftover;    // a name that no new directory holds; empty: none
};

// What the caller does next. It hands the outcome to the function named here.
struct InspectDirectories {  // HandleLook
  bool claim = false;        // make them if need be, and lock them until the store is opened
};
struct WriteIdentity {  // HandleWritten; durable when done
  std::size_t directory = 0;
  NodeIdentity identity;
};
struct SaveFirstState {  // HandleWritten; durable when done
  std::size_t directory = 0;
  SharedState state;
};
struct RequestJoin {  // HandleAnswer
  Member self;
  Duration after{0};  // wait so long before
};
struct OpenNode {  // the last step: whose the store is, and where the files of the ring are
  NodeIdentity identity;
  std::size_t directory = 0;
  SharedState state;
  std::string note;  // for the log; empty: nothing to say
};
struct RefuseToStart {  // the last step
  Status why;
};
using StartStep = std::variant<InspectDirectories, WriteIdentity, SaveFirstState, RequestJoin,
                               OpenNode, RefuseToStart>;

// Rules that can be broken, one at a time, to prove that the simulator notices (`first-start` in
// tests/sim/cluster). Only tests set any.
struct StartMutations {
  bool founds_over_identity = false;  // a node without its cluster state founds a ring of its own
  bool asks_unnamed = false;          // a member is asked before the node's id is on disk
  bool names_before_state = false;    // IDENTITY is whole before the cluster state is saved
  bool forgets_votes = false;         // a voter that does not know its votes goes on
  friend bool operator==(const StartMutations&, const StartMutations&) = default;
};

struct NodeStartOptions {
  Member self;       // its node id is used if the directories have none
  Uuid new_cluster;  // of a ring that is founded
  std::uint32_t partition_bits = kDefaultPartitionBits;
  bool may_ask = false;        // --join names a member to ask
  bool told_to_found = false;  // carillond --init
  StartMutations mutations;
};

// Decides what a start of a node comes to: the node that its directories say, a member of the ring
// that it asks, the founder of a ring, or a refusal.
//
//   all is new, nobody to ask:  state -> IDENTITY -> open
//   all is new, --join:         IDENTITY without a cluster -> ask -> state -> IDENTITY -> open
//   IDENTITY and state:         open
//   IDENTITY, no state:         ask with --join if its votes are not lost; else refuse
//
// So a start that ends anywhere is repeated by the next one with the same arguments, under the same
// node id. A ring is founded only when every directory is new and no member was named, or when
// people say so (`told_to_found`).
//
// Pure. One owner at a time; one step is under way at a time.
class NodeStart {
 public:
  static constexpr int kMaxAsks = 60;
  static constexpr Duration kAskAgain = std::chrono::seconds(1);

  explicit NodeStart(NodeStartOptions options) : options_(std::move(options)) {}

  // The first step. Call once.
  StartStep Begin() { return InspectDirectories{}; }
  // Requires: one for each directory, in order, at least one.
  StartStep HandleLook(std::vector<DirectoryFacts> directories);
  StartStep HandleWritten(const Status& status);
  // What the member said: the cluster state with this node in it, or why not.
  StartStep HandleAnswer(const StatusOr<SharedState>& answer);

 private:
  enum class Phase { kLooking, kDrafting, kAsking, kSaving, kNaming };

  // Where something of the node is; nullopt: nowhere.
  std::optional<std::size_t> FindState() const;
  std::optional<std::size_t> FindIdentity() const;
  Status CheckNew() const;
  StartStep Decide();
  StartStep GoOnWithState(std::size_t at);
  StartStep GoOnWithIdentity(std::size_t at);
  StartStep GoOnWithNothing();
  StartStep Claim();
  StartStep Found(std::string note);
  StartStep Ask(Duration after);
  StartStep Save();
  StartStep Name();
  StartStep Open() const;
  Status CheckAnswer(const ClusterState& state) const;
  Status StateLost(const DirectoryFacts& directory) const;

  const NodeStartOptions options_;
  std::vector<DirectoryFacts> directories_;
  bool claimed_ = false;
  Phase phase_ = Phase::kLooking;
  NodeIdentity identity_;
  std::size_t home_ = 0;   // the directory of the ring's files
  bool is_named_ = false;  // IDENTITY was there, with a cluster
  bool is_saved_ = false;  // the state is on disk
  int asked_ = 0;
  SharedState state_;
  std::string note_;
};

}  // namespace carillon
