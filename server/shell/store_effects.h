#pragma once

#include <cstddef>

#include "server/node/protocol/effects.h"
#include "server/node/write/watermarks.h"
#include "storage/store.h"

namespace carillon {

// Executes the storage requests (effects) that a node's state machine emits, and returns their
// results. The real node and the simulated one share this code; they differ only in their threads
// and in how long an effect takes.
//
// Threads: any, as the store's; Do(DropPartition) only on the write thread of the partition's disk.
// Each call waits for the disk.
class StoreEffects {
 public:
  // `store` outlives it. An answer to ListEntries or ListClaims has at most `entries_per_page`.
  explicit StoreEffects(Store* store, std::size_t entries_per_page = 5'000)
      : store_(store), entries_per_page_(entries_per_page) {}

  StatDone Do(const StatChunks& effect) const;
  ReadDone Do(const ReadChunk& effect) const;
  ScanDone Do(const ScanSeconds& effect) const;
  DigestsDone Do(const ListDigests& effect) const;
  HoursDone Do(const ListHourDigests& effect) const;
  EntriesDone Do(const ListEntries& effect) const;
  ClaimsListed Do(const ListClaims& effect) const;
  HeldDone Do(const ListHeld& effect) const;
  MeasuredDone Do(const MeasureHeld& effect) const;
  RemovalsDone Do(const ListRemovals& effect) const;
  DropDone Do(const DropPartition& effect) const;
  RenumberDone Do(const RenumberStore& effect) const;

 private:
  LostHere LostOf(const std::string& bucket, EpochRange range) const;

  Store* store_;
  std::size_t entries_per_page_;
};

// ToWrite converts a write that the node's state machine emits to a store request, and ToDone
// converts the store's outcome to the state machine's input. Writes of claims (the event ids used
// for deduplication) are handled in claim_writes.h.
WriteRequest ToWrite(StoreChunk effect);
WriteRequest ToWrite(StoreCommit effect);
WriteDone ToDone(OperationId operation, WriteOutcome outcome);

// All seals in the store, in the form that the node takes at its start.
StatusOr<std::vector<HeardSeal>> LoadSeals(const Store& store);

}  // namespace carillon
