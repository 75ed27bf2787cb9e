#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "base/ids.h"
#include "base/model/ttl_changes.h"

// Where a bucket's events begin, and where it may lack some. `now - ttl` is right only if the ttl
// never changed, so all other code takes these seconds from EdgesOf. Times are seconds since 1970,
// and a ttl of 0 means forever. Pure. Design: docs/design/0028-changing-a-ttl.md.
namespace carillon {

// The cluster state and the protocol have these numbers.
enum class LossCause : std::uint8_t {
  kEarlyRemoval = 0,
  kNodeGivenUp = 1,  // `--accept-loss` of a plan or a readmission
  kForcedRecovery = 2,
  kDiskGivenUp = 3,  // `segment accept-loss`
  kLostChunk = 4,    // a reader has met one
};

// A *loss*: seconds in which a bucket may lack acknowledged events. A *lost chunk* is listed in its
// manifest, and provably on no node. Design: docs/design/0032-losses.md.
struct BucketLoss {
  EpochRange seconds = {.first = Epoch(), .limit = Epoch(kMaxEpoch)};
  LossCause cause = LossCause::kLostChunk;
  // An admin has closed it: reads succeed, and its lost chunks count as expired.
  bool is_closed = false;

  bool IsDated() const { return seconds.limit < Epoch(kMaxEpoch); }
  friend bool operator==(const BucketLoss&, const BucketLoss&) = default;
};

// The first seconds of a bucket at one moment: stored <= shown <= whole.
struct BucketEdges {
  // Readers see nothing older.
  Epoch shown = {};
  // Nothing older exists, hidden or not. For code that destroys what events may still need.
  Epoch stored = {};
  // From here on nothing has expired or may be lost, and this second never goes back. For
  // code that compares a copy with its source. Older seconds can have events too, such as those
  // loaded after a raise.
  Epoch whole = {};
  // Before this second, a manifest entry may have outlived its chunk, through early removal or a
  // rule of version 0.5. Only a node knows it.
  Epoch disputed = {};
  std::uint64_t ttl_seconds = 0;  // the present one
  // Before this second, a node has removed events early to free disk space. 0: none has.
  Epoch removed_before = {};
  std::vector<BucketLoss> losses = {};  // as recorded: also closed ones, but not early removal
  // The end of the last closed loss. Clients get only this of such losses. 0: there is none.
  Epoch closed_before = {};

  // The first second that is still shown `seconds` later, unless the ttl changes.
  Epoch ShownFor(std::uint64_t seconds) const;
  // The time at which readers stop seeing `epoch`, unless the ttl changes. 0: never.
  std::uint64_t HiddenAt(Epoch epoch) const;
  // Whether a raise of the ttl shows seconds that may have lost events to a shorter one.
  bool ShowsExpiredSeconds() const { return whole > ShownFor(1); }
  // The open losses, of any cause, that may have taken events of `range` which readers would still
  // see. Every reader asks this whether its answer may lack events.
  std::vector<BucketLoss> LossesIn(const EpochRange& range) const;
  // Whether early removal is among them.
  bool WasRemovedEarly(const EpochRange& range) const;
  // Whether a lost chunk of this second is a known one, which a refill can put back.
  bool HasOpenLossAt(Epoch epoch) const;
  // Whether a chunk of this second must pass the check of refills before it is stored again,
  // because a loss, open or closed, may have taken the record of its deletion.
  bool MayHaveForgottenAt(Epoch epoch) const {
    return epoch < closed_before || HasOpenLossAt(epoch);
  }
  // Whether a listed chunk of this second that no node has counts as expired: before `disputed`,
  // and in a closed loss.
  bool ExcusesMissingChunkAt(Epoch epoch) const;
};

// What is known of a bucket's ttl. With only `ttl_seconds`, the ttl has never changed.
struct TtlPast {
  static constexpr std::uint64_t kNotKnown = kMaxEpoch;

  std::uint64_t ttl_seconds = 0;
  std::span<const TtlChange> changes = {};  // the last one has `ttl_seconds`
  // Changes before this time may be missing. 0: none is. kNotKnown: any may be.
  std::uint64_t known_since = 0;
  Epoch removed_before = {};  // as in BucketEdges
  std::span<const BucketLoss> losses = {};
};

// If changes may be missing, `stored` is 0, and `whole` is not before the last time of doubt.
BucketEdges EdgesOf(const TtlPast& past, std::uint64_t now_seconds);

// The first second that a bucket with this ttl accepts from a writer whose requests take a while.
Epoch FirstTaken(std::uint64_t ttl_seconds, std::uint64_t now_seconds);

}  // namespace carillon
