#pragma once

#include <optional>
#include <string>
#include <vector>

#include "server/node/protocol/input.h"
#include "server/node/write/chunk_removals.h"
#include "server/node/write/stat_rounds.h"

namespace carillon {

// Removes from their replicas the chunks that a manifest marks as removed. A commit normally does
// that itself. If a crash interrupts it, the chunks stay readable by key, and use disk space. The
// store lists each removal in its manifests (Store::OpenRemovals) until this class *closes* it,
// that is, reports it as carried out.
//
// After a pause of kPause, it gets a batch of open removals from the store, and asks the replicas
// about those chunks. It removes the chunks that a replica may still have, closes the batch, and
// asks the store for the next one.
//
// Lives as long as the node. Pure. One owner at a time. Memory: ListRemovals::kMost keys.
class RemovalUpkeep {
 public:
  static constexpr Duration kPause = std::chrono::seconds(20);

  void Start(Outbox* out) { Rest(out); }
  void Handle(RemovalsDone done, Outbox* out);
  void Handle(StatDone done, Outbox* out);
  void Handle(const WriteDone& done, Outbox* out);
  void HandleTime(Outbox* out);
  void HandleNewState(Outbox* out);

  bool done() const { return false; }

 private:
  enum class State : std::uint8_t { kIdle, kAskingStore, kAskingHomes, kRemoving };

  void Rest(Outbox* out);
  void Ask(std::vector<OpenRemoval> closed, Outbox* out);
  void HandleAsked(Outbox* out);
  void HandleRemoved(Outbox* out);

  State state_ = State::kIdle;
  std::optional<OperationId> asked_;  // the request to the store
  std::vector<OpenRemoval> open_;     // under way, of one bucket
  StatRounds stats_;
  ChunkRemovals removals_;
  Instant look_at_;
};

}  // namespace carillon
