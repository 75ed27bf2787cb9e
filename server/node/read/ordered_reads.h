#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/model/second_read.h"
#include "base/model/shortfall.h"
#include "server/node/protocol/effects.h"
#include "server/node/protocol/outbox.h"
#include "server/node/read/manifest_reads.h"

namespace carillon {

// Reads many chunks at once and hands them out in the order they were asked for, as fast as the
// consumer takes them: at most kMaxWindowItems and kMaxWindowBytes are under way or waiting.
//
// Each chunk is asked of its candidates (candidates.h), best first: of the next one when one says
// it has not got it, or fails, or is slow (a hedge). NOT_FOUND only when every candidate said so;
// UNAVAILABLE when one that may have it did not answer. A listed chunk with another size or CRC
// than its manifest says counts as damaged. A home that turned out to lack a chunk, or to hold it
// damaged, is sent it (read repair); in a range, so is one with other bytes. A chunk that has
// expired since it was listed is no loss: it is treated like one that was removed, and reported by
// ChunkHasExpired. This class makes that decision for every reader. If a raise of the ttl leaves it
// open, the chunk's second is listed again, and the chunk is lost only if it is still listed. A
// lost chunk outside the bucket's losses is reported (SuspectLoss), and one in a closed loss counts
// as expired. Other bytes that may hold the listed events are UNAVAILABLE until that is checked.
//
// Pure. One owner at a time.
class OrderedReads {
 public:
  static constexpr std::size_t kMaxWindowItems = 32;
  static constexpr std::size_t kMaxWindowBytes = std::size_t{4} << 20;

  // Whether there is room to Add; `expected_bytes` of a value count until it is handed out.
  bool HasRoom() const { return slots_.size() < kMaxWindowItems && bytes_ < kMaxWindowBytes; }
  bool empty() const { return slots_.empty(); }
  const StreamItem& front() const { return slots_.front().item; }

  enum class Kind : std::uint8_t {
    kNamed,   // a caller names it: it may never have been stored
    kListed,  // a manifest lists it, `item.info` says how: when nobody has it so, that is DATA_LOSS
    kOfRange,  // the same, and it is left out if it was removed since
  };
  // Asks for a chunk, and hands `item` out in its turn, with its value or its error. Of a listed
  // one `item.info` has the CRC, and the size if that is known. Requires: the bucket exists in
  // `out`'s scene.
  void AddRead(StreamItem item, const std::string& bucket, const ChunkPlace& place,
               std::size_t expected_bytes, Kind kind, Outbox* out);
  // Hands `item` out in its turn as it is.
  void AddReady(StreamItem item);

  // A read ended. An unknown operation changes nothing.
  void Handle(ReadDone done, Outbox* out);
  // A scan ended. False: no chunk waits for a list.
  bool Handle(const ScanDone& done, Outbox* out);
  void HandleTime(Outbox* out);
  // The cluster state is another one: what is not ready is asked of those who may have it now.
  void HandleNewState(Outbox* out);

  // The end of a second is next, and chunks of it were removed since they were listed: others may
  // have taken their place. It waits for RestOfSecond.
  bool IsAtChangedSecond() const;
  // Those chunks of a new list of that second that are still to be read (SecondRead::Continue).
  StatusOr<std::vector<ChunkInfo>> RestOfSecond(std::vector<ChunkInfo> listed) {
    return second_.Continue(std::move(listed));
  }
  // The last `count` reads that were added come before the end.
  void PutFirst(std::size_t count);

  // Of the first chunk of a range that was handed out with an error, or that expiry has taken from
  // a read under way. nullopt: there is none.
  const std::optional<Shortfall>& shortfall() const { return shortfall_; }
  const ExpiryWatch& expiry() const { return expiry_; }

  void AddCredit(std::uint32_t items) { credit_ += items; }
  // Emits what is ready, in order, as far as the credit goes.
  void EmitReady(Outbox* out);

 private:
  struct Asked {
    OperationId operation;
    MemberIndex member = 0;
  };
  struct Slot {
    StreamItem item;
    std::size_t expected_bytes = 0;
    bool ready = false;
    bool removed = false;
    bool is_in_loss = false;  // an open one; set when no candidate has returned the chunk
    Kind kind = Kind::kNamed;
    std::string bucket;
    ChunkPlace place;
    std::vector<MemberIndex> candidates;
    std::size_t next = 0;              // candidate
    std::vector<Asked> asked;          // under way
    std::vector<MemberIndex> lacks;    // said that they have not got it, or hold it damaged
    std::vector<MemberIndex> differs;  // hold other bytes than the manifest lists
    std::size_t expired = 0;           // how many of `lacks` said that it has expired
    Status doubt;                      // of one that may have it
    Status damage;
    Status mismatch;  // of one that differs
    Instant hedge_at;
    std::unique_ptr<ManifestReads> listing = {};  // of its second, when no node has the chunk
  };
  bool AskNext(Slot* slot, Outbox* out);
  void Fill(Slot* slot, ReadDone done, MemberIndex from, Outbox* out);
  static void HandleMissing(Slot* slot, Outbox* out);
  static void ListSecondOf(Slot* slot, Outbox* out);
  static void HandleListing(Slot* slot);
  static void GiveUp(Slot* slot, bool has_expired);
  static Status CheckListed(const Slot& slot, const ReadDone& done);
  void NoteOutcome(const Slot& slot, Instant now);
  void Repair(const Slot& slot, Outbox* out) const;

  std::deque<Slot> slots_;
  SecondRead second_;  // that is being handed out
  std::size_t bytes_ = 0;
  std::uint64_t credit_ = 0;
  bool wake_set_ = false;
  ExpiryWatch expiry_;
  std::optional<Shortfall> shortfall_;
};

}  // namespace carillon
