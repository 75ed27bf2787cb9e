#pragma once

#include <cstdint>
#include <span>

#include "base/ids.h"
#include "base/model/ttl_changes.h"

// Where a bucket's events begin. `now - ttl` is right only if the ttl never changed, so all other
// code takes these seconds from EdgesOf. Times are seconds since 1970, and a ttl of 0 means
// forever. Pure. Design: docs/design/0028-changing-a-ttl.md.
namespace carillon {

// The first seconds of a bucket at one moment: stored <= shown <= whole.
struct BucketEdges {
  // Readers see nothing older.
  Epoch shown = {};
  // Nothing older exists, hidden or not. For code that destroys what events may still need.
  Epoch stored = {};
  // From here on nothing has expired or was removed early, and this second never goes back. For
  // code that compares a copy with its source. Older seconds can have events too, such as those
  // loaded after a raise.
  Epoch whole = {};
  // Before this second, a manifest entry may have outlived its chunk, through early removal or a
  // rule of version 0.5. Only a node knows it.
  Epoch disputed = {};
  std::uint64_t ttl_seconds = 0;  // the present one
  // Before this second, a node has removed events early to free disk space. 0: none has.
  Epoch removed_before = {};

  // The first second that is still shown `seconds` later, unless the ttl changes.
  Epoch ShownFor(std::uint64_t seconds) const;
  // The time at which readers stop seeing `epoch`, unless the ttl changes. 0: never.
  std::uint64_t HiddenAt(Epoch epoch) const;
  // Whether a raise of the ttl shows seconds that may have lost events to a shorter one.
  bool ShowsExpiredSeconds() const { return whole > ShownFor(1); }
  // Whether early removal may have taken events of `range` that readers would still see.
  bool WasRemovedEarly(const EpochRange& range) const;
};

// What is known of a bucket's ttl. With only `ttl_seconds`, the ttl has never changed.
struct TtlPast {
  static constexpr std::uint64_t kNotKnown = kMaxEpoch;

  std::uint64_t ttl_seconds = 0;
  std::span<const TtlChange> changes = {};  // the last one has `ttl_seconds`
  // Changes before this time may be missing. 0: none is. kNotKnown: any may be.
  std::uint64_t known_since = 0;
  Epoch removed_before = {};  // as in BucketEdges
};

// If changes may be missing, `stored` is 0, and `whole` is not before the last time of doubt.
BucketEdges EdgesOf(const TtlPast& past, std::uint64_t now_seconds);

// The first second that a bucket with this ttl accepts from a writer whose requests take a while.
Epoch FirstTaken(std::uint64_t ttl_seconds, std::uint64_t now_seconds);

}  // namespace carillon
