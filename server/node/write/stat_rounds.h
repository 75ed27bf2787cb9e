#pragma once

#include <bit>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/model/chunk_info.h"
#include "server/node/protocol/candidates.h"
#include "server/node/protocol/outbox.h"
#include "server/node/write/expiry_span.h"

namespace carillon {

// Finds out who stores chunks, and with which bytes. All homes that are up are asked at once, in
// one request a node. A chunk that none of them has so is looked for at its other candidates, one
// after the other, and at the next one too beside one that is slow (a hedge).
//
// A chunk is *agreed* when w of its homes have it with the bytes that were asked for. Homes keep
// the bytes that they have, so that no other bytes under its key can be agreed any more. When some
// home has other bytes, a majority of the homes is wanted even if w is less.
//
// The upper half of a chunk's number is its writer's, which writers choose at random. Without it
// two writers may well have the same number: such a chunk is *unclaimed*, and its homes are waited
// for.
//
//   Start --> asking --each chunk is agreed, or those asked have answered--> done --the rest-->
//   idle
//
// Pure. One owner at a time. Memory: O(chunks).
class StatRounds {
 public:
  StatRounds() = default;
  StatRounds(StatRounds&&) = default;  // tallies point into partitions_
  StatRounds& operator=(StatRounds&&) = default;

  enum class Scope : std::uint8_t {
    kHomes,           // of the bucket: its first n_val
    kContestedHomes,  // the same, and several writers may put each key, whatever its number
    kHolders,         // all homes of the partition: the others have copies, too
    kAnyBytes,        // of the bucket; any bytes will do, and no fallback is asked
  };
  // Call once, first; again to begin anew. A bucket's properties are those of `out`'s scene.
  void Start(const std::string& bucket, std::vector<ChunkInfo> chunks, Scope scope, Outbox* out);
  void Handle(StatDone done, Outbox* out);
  void HandleTime(Outbox* out);

  bool done() const { return done_ || stale_ring_; }
  // Nothing is under way any more. What comes after done() is still taken in.
  bool idle() const { return asked_.empty(); }
  // Who has not answered by now is slow.
  bool late() const { return late_; }
  const std::vector<ChunkInfo>& chunks() const { return infos_; }

  // Asks homes that lacked a chunk once more: it may have been on its way.
  void AskAgain(Outbox* out);

  // Of the chunk at a place in `chunks`; of its homes by the scope, but Homes() are the bucket's.
  bool IsAgreed(std::size_t chunk) const;
  // Whether it could still be agreed if homes that have not answered have it.
  bool MayBeAgreed(std::size_t chunk) const;
  std::vector<MemberIndex> Homes(std::size_t chunk) const;
  std::vector<MemberIndex> Having(std::size_t chunk) const;
  std::vector<MemberIndex> HomesLacking(std::size_t chunk) const;
  // Homes with other bytes.
  std::vector<MemberIndex> HomesDiffering(std::size_t chunk) const;
  // Who has which other bytes; fallbacks too.
  using Other = std::pair<MemberIndex, ChunkFound>;
  const std::vector<Other>& Others(std::size_t chunk) const { return tallies_[chunk].others; }
  bool IsFound(std::size_t chunk) const { return tallies_[chunk].has != 0; }
  bool IsContested(std::size_t chunk) const { return tallies_[chunk].differs != 0; }
  bool IsUnclaimed(std::size_t chunk) const { return tallies_[chunk].unclaimed; }
  // Of the copies that were found with the wanted bytes. nullopt: no node has reported one.
  const std::optional<ExpirySpan>& Expiry(std::size_t chunk) const {
    return tallies_[chunk].expiry;
  }
  // The same, of all chunks.
  std::optional<ExpirySpan> Expiry() const;

  // A home was sent the chunk. `stored`: it has it now; else it has other bytes.
  void NoteSent(std::size_t chunk, MemberIndex home, bool stored);

  // Not OK: somebody who may have what was not found did not answer.
  const Status& doubt() const { return doubt_; }
  bool stale_ring() const { return stale_ring_; }

 private:
  using Members = std::uint64_t;  // a bit for each candidate of a partition
  static_assert(kMaxSearched <= 64);
  struct Vote {
    Members homes = 0;
    int wanted = 1;
  };
  struct OfPartition {
    std::vector<MemberIndex> candidates;  // best first
    std::vector<Vote> votes;
    Members voters = 0;  // homes of the bucket
    Members homes = 0;   // by the scope
    Members up = 0;
    Members first = 0;  // asked at once
  };
  struct Tally {
    const OfPartition* partition = nullptr;
    Members asked = 0;
    Members waiting = 0;
    Members has = 0;
    Members lacks = 0;
    Members differs = 0;
    bool unclaimed = false;
    std::optional<ExpirySpan> expiry;
    std::vector<Other> others;
  };
  struct Question {
    std::uint32_t chunk = 0;
    Members member = 0;
  };
  using Questions = std::map<MemberIndex, std::vector<Question>>;

  OfPartition PartitionOf(PartitionId partition, Scope scope, const Scene& scene) const;
  static std::vector<MemberIndex> Named(const Tally& tally, Members members);
  static bool HasVotes(const Tally& tally, Members members);
  static void AskNext(std::uint32_t chunk, Tally* tally, Questions* questions);
  bool IsSettled(const Tally& tally) const;
  void Send(Questions questions, Outbox* out);
  void GoOn(Outbox* out);

  std::string bucket_;
  Scope scope_ = Scope::kHomes;
  std::vector<ChunkInfo> infos_;
  std::vector<PartitionId> places_;
  std::map<PartitionId, OfPartition> partitions_;
  std::vector<Tally> tallies_;
  std::map<OperationId, std::vector<Question>> asked_;
  std::optional<Instant> hedge_at_;
  bool late_ = false;  // who has not answered yet is waited for only if it matters
  Status doubt_;
  bool stale_ring_ = false;
  bool done_ = false;
};

}  // namespace carillon
