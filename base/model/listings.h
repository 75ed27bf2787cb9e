#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/hash.h"
#include "base/ids.h"
#include "base/model/bucket_changes.h"
#include "base/model/chunk_info.h"
#include "base/model/completeness.h"
#include "base/model/epoch_set.h"
#include "base/reason.h"
#include "base/status.h"

// What a node answers when it is asked what a bucket holds and what has changed, as plain data.
// Design: docs/design/0021-change-feed.md.
namespace carillon {

// What a list does about lost chunks (BucketLoss).
enum class LostChunks : std::uint8_t {
  kListed,     // they stay in their seconds, and a read of one fails with DATA_LOSS
  kSeparated,  // inside the bucket's open losses, they move to SecondsAnswer::lost
  kSought,     // the same for every second, which costs a lookup for each chunk
};

// One page of a bucket's manifests.
struct SecondsAnswer {
  std::vector<Second> seconds;
  std::optional<Epoch> next_from;
  std::vector<std::pair<std::string, Epoch>> watermarks;  // by dc
  // Acknowledged commits may be missing (shortfall.h), and no second is complete.
  bool partial = false;
  // The keys of the chunks that were deleted from `seconds`, ordered by time. A chunk that is
  // neither listed nor named here may have expired, or been lost.
  std::vector<ChunkKey> removed = {};
  // The dcs of `watermarks` and `seconds` without a live writer. Their watermark does not advance
  // until a writer appears.
  std::vector<std::string> idle_dcs = {};
  // The keys of removed chunks whose removal only some of the queried replicas have, ordered by
  // time. Such a removal may not have been acknowledged, and the next list may show the chunk
  // again.
  std::vector<ChunkKey> unconfirmed = {};
  RemovedCrcs removed_crcs = {};     // of `removed`
  std::vector<ChunkInfo> lost = {};  // see LostChunks; ordered by time
  bool begins_expired = false;       // the ttl has cut off the start of the range
  // The writers that seconds of the whole range lack: those that were given up, and live ones that
  // are later than the request's wait.
  std::vector<MissingWriter> without = {};
  // If `without` has a live writer: each writer has sealed the seconds before this one, or is
  // named.
  Epoch waited_to = {};
};

// The error for a caller that needs a complete list, and would get a partial one.
inline Status ListIsPartial() {
  return WithReason(Unavailable("too few nodes answer to list all events"),
                    ErrorReason::kPartialList);
}

// Whether `key` has the epoch and dc of `second`. SecondsAnswer::removed is ordered like the
// seconds, so a caller can match the removed keys to their seconds in one pass.
inline bool IsOfSecond(const ChunkKey& key, const Second& second) {
  return key.epoch == second.epoch && key.dc == second.dc;
}

// A hash (*token*) of each hour's stored data, by hours since 1970. Readers compare tokens to find
// the hours that have changed. An hour in which nothing is stored has no token.
//
// An hour's token changes with each acknowledged commit to the hour. It may also change without
// one: it counts uncommitted and expired chunks, and replicas that differ. It is the same on every
// node, and survives restarts and ring changes. Tokens of two clusters are not comparable.
using HourTokens = std::map<std::uint64_t, Hash128Value>;

// One page of a bucket's hour tokens, the hashes that show which hours have changed.
struct HoursAnswer {
  HourTokens tokens;
  std::optional<Epoch> next_from;  // the start of an hour
  bool partial = false;            // as of SecondsAnswer
};

// How far a reader has read one node's log of recent changes.
struct LogPosition {
  std::uint64_t boot = 0;  // a log lasts as long as its process
  std::uint64_t sequence = 0;
  friend bool operator==(const LogPosition&, const LogPosition&) = default;
};
using ChangeCursor = std::map<NodeId, LogPosition>;

// The seconds whose manifests were written to since a cursor.
struct ChangesAnswer {
  ChangeCursor cursor;                      // for the next request
  std::map<std::string, EpochSet> changed;  // by bucket
  // Changes may be missing: the request's cursor is empty or too old, or a node is new or has
  // restarted. The reader can find them by comparing the hashes of each hour's data (HourTokens).
  // If the request names a bucket, it is false while other nodes' logs have each acknowledged
  // commit.
  bool has_gap = false;
  // The number of nodes that did not answer. A later answer has their changes. As long as the
  // number is below a bucket's `w`, this answer has every acknowledged commit to the bucket.
  std::uint32_t silent_members = 0;
  AddedChunks added = {};  // as of BucketChanges; only if the request names a bucket
};

}  // namespace carillon
