#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>

#include "server/node/protocol/input.h"
#include "server/node/protocol/outbox.h"
#include "server/node/protocol/state_wait.h"
#include "server/node/repair/chunk_repairs.h"
#include "server/node/write/chunk_removals.h"
#include "server/node/write/replica_writes.h"
#include "server/node/write/seal_write.h"
#include "server/node/write/stat_rounds.h"

namespace carillon {

// Carries one commit of a second: asks whether every chunk it names is stored as it says, has the
// manifest written to its homes, has the named bytes put in the place of others, and answers.
//
//   Start --> checking --w homes have each--> writing --durable--> repairing --> (sealing) --+
//      \         |  ^                                                                        v
//       \        v  |                                                                    answered
//        \     filling: homes that lack a chunk which too few have get it                    ^
//         \--refused; a chunk is not stored, or most homes have other bytes------------------+
//
// What it removes is removed at its homes when the manifest says so, also while repairing: what a
// crash keeps it from is done by RemovalUpkeep.
//
// An entry never outlives its chunk. The entries get the latest expiry among the chunks that the
// commit adds or replaces. An added chunk that expires sooner is first written again (kExtending),
// which happens only after a change of the ttl (docs/design/0028-changing-a-ttl.md).
//
// So two commits that name other bytes under one key are never both acknowledged, while homes are
// not so far away that others stand in for them (docs/design/0012-one-key-one-value.md).
//
// A seal is written when the chunks of its commit are durable: whoever hears of it must find them.
//
// Under a ring that has changed meanwhile it begins again with the new one.
// Pure. One owner at a time.
class CommitCoordinator {
 public:
  CommitCoordinator(CommitInput input, std::uint64_t max_future_seconds);

  // Call once, first.
  void Start(Outbox* out);
  void Handle(StatDone done, Outbox* out);
  void Handle(ReadDone done, Outbox* out);
  void Handle(const WriteDone& done, Outbox* out);
  void HandleTime(Outbox* out);
  void HandleNewState(Outbox* out);

  bool done() const {
    return phase_ == Phase::kAnswered && writes_.settled() && seal_.writes().settled() &&
           stats_.idle() && removed_stats_.idle() && repairs_.done() && removals_.settled();
  }

 private:
  enum class Phase : std::uint8_t {
    kChecking,
    kFilling,
    kExtending,
    kWriting,
    kRepairing,
    kSealing,
    kAnswered
  };

  Status Check(const Scene& scene) const;
  Status CheckStored() const;
  Status CheckContested(std::size_t chunk) const;
  void HandleChecked(Outbox* out);
  bool Fill(Outbox* out);
  void HandleFilled(Outbox* out);
  Status ChooseTtl(const Scene& scene);
  bool ExpiresEarly(std::size_t chunk) const;
  bool Extend(Outbox* out);
  void HandleExtended(Outbox* out);
  void Write(Outbox* out);
  void Repair(Outbox* out);
  void Remove(Outbox* out);
  bool AddsNewChunks() const;
  void WriteSeal(Outbox* out);
  // Goes on to the next phase as long as one is over.
  void GoOn(Outbox* out);
  void HandleVerdict(Outbox* out);
  void Answer(Outbox* out);
  void Fail(Status status, Outbox* out);
  void BeginAgain(Outbox* out);

  CommitInput input_;
  const std::uint64_t max_future_seconds_;
  StatRounds stats_;                  // of the added chunks
  StatRounds removed_stats_;          // of the chunks that they replace, for their expiry
  std::optional<std::uint64_t> ttl_;  // of the added chunks and entries; nullopt: the bucket's
  std::map<std::size_t, std::size_t> extensions_wanted_;  // by chunk: writes that must succeed
  ChunkRepairs repairs_;
  ChunkRemovals removals_;
  ReplicaWrites writes_;
  SealWrite seal_;
  StateVersion version_;
  StateWait wait_;
  Phase phase_ = Phase::kChecking;
  bool filled_ = false;
  bool durable_ = false;  // the manifest
};

}  // namespace carillon
