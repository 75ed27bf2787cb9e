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

// The owner of a data directory, from its IDENTITY file.
struct NodeIdentity {
  Uuid cluster;  // nil: the node has asked to join a ring, and has not seen its state yet
  Uuid node;
  friend bool operator==(const NodeIdentity&, const NodeIdentity&) = default;
};

// What one data directory holds when a node starts.
struct DirectoryFacts {
  std::string path;
  Status status = OkStatus();  // not OK: a read failed, so the other fields may be incomplete
  std::optional<NodeIdentity> identity;
  SharedState state;       // null: no cluster state is here
  bool has_boots = false;  // the directory has a start counter, so the node has run
  StateVersion voted;      // the version of its last vote; 0: it has not voted, or the vote is lost
  std::string leftover;    // a file that a new directory would not have; empty: none
};

// The steps that the caller performs. It passes each result to the function named beside the step.
struct InspectDirectories {  // HandleLook
  bool claim = false;        // create them if necessary, and lock them until the store is opened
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
  Duration after{0};  // the pause before the request
};
struct OpenNode {  // the last step: the store's identity, and the directory of the ring's files
  NodeIdentity identity;
  std::size_t directory = 0;
  SharedState state;
  std::string note;  // for the log; may be empty
};
struct RefuseToStart {  // the last step
  Status why;
};
using StartStep = std::variant<InspectDirectories, WriteIdentity, SaveFirstState, RequestJoin,
                               OpenNode, RefuseToStart>;

// Switches for deliberate bugs in a node's start. Tests set one at a time, to prove that the
// simulator finds the bug (`first-start` in tests/sim/cluster). Only tests set any.
struct StartMutations {
  bool founds_over_identity = false;  // a node without its cluster state founds a ring of its own
  bool asks_unnamed = false;          // requests to join before the node's id is on disk
  bool names_before_state = false;    // IDENTITY is completed before the cluster state is saved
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

// Decides how a node starts: it opens the node in its directories, joins a ring, founds a ring, or
// refuses to start. Below, "state" and "IDENTITY" in a sequence mean saving the cluster state and
// the file with the ids of node and cluster, and "ask" means asking a node to let this one join.
//
//   all is new, nobody to ask:  state -> IDENTITY -> open
//   all is new, --join:         IDENTITY without a cluster -> ask -> state -> IDENTITY -> open
//   IDENTITY and state:         open
//   IDENTITY, no state:         ask with --join, unless a disk with its votes may be lost;
//                               else refuse
//
// So a start that is interrupted at any point is resumed by the next one with the same arguments,
// under the same node id. A ring is founded only if every directory is new and --join is not given,
// or if an admin requests it (`told_to_found`).
//
// Pure. One owner at a time; one step is under way at a time.
class NodeStart {
 public:
  static constexpr int kMaxAsks = 60;
  static constexpr Duration kAskAgain = std::chrono::seconds(1);

  explicit NodeStart(NodeStartOptions options) : options_(std::move(options)) {}

  // The first step. Call once.
  StartStep Begin() { return InspectDirectories{}; }
  // Takes the result of the step InspectDirectories, and returns the next step. Requires: one entry
  // for each data directory, in order, and at least one.
  StartStep HandleLook(std::vector<DirectoryFacts> directories);
  StartStep HandleWritten(const Status& status);
  // Takes the reply to a join request: the cluster state with this node in it, or the error.
  StartStep HandleAnswer(const StatusOr<SharedState>& answer);

 private:
  enum class Phase { kLooking, kDrafting, kAsking, kSaving, kNaming };

  // The index of a directory with the cluster state, or with an identity; nullopt: there is none.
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
