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
#include "base/model/epoch_set.h"
#include "base/status.h"

// What a node answers when it is asked what a bucket holds and what has changed, as plain data.
// Design: docs/design/0021-change-feed.md.
namespace carillon {

// One page of a bucket's manifests.
struct SecondsAnswer {
  std::vector<Second> seconds;
  std::optional<Epoch> next_from;
  std::vector<std::pair<std::string, Epoch>> watermarks;  // by dc
  // Too few replicas answered: acknowledged commits may be missing, and no second is complete.
  bool partial = false;
  // The keys of the chunks that were deleted from `seconds`, ordered by time. A chunk that is
  // neither listed nor named here may have expired, or been lost.
  std::vector<ChunkKey> removed = {};
  // The dcs of `watermarks` and `seconds` without a live writer. Their watermark does not advance
  // until a writer appears.
  std::vector<std::string> idle_dcs = {};
  // Removals that some of the replicas that were asked do not have, by time. Their commit may not
  // be acknowledged, and the next list may show the chunk again.
  std::vector<ChunkKey> unconfirmed = {};
  RemovedCrcs removed_crcs = {};  // of `removed`
};

// The error for a caller that needs a complete list, and would get a partial one.
inline Status ListIsPartial() {
  return Unavailable("too few nodes answer to list all events");
}

// SecondsAnswer::removed has the order of the seconds, so this finds the keys of each in one pass.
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

// How far the change log of one member has been read.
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
  // Changes may be missing: the cursor is empty or too old, or a member is new or has restarted.
  // The tokens of the hours show what has changed.
  bool has_gap = false;
  // Members that did not answer. A later answer has their changes. While they are fewer than a
  // bucket's `w`, this answer has every acknowledged commit to the bucket.
  std::uint32_t silent_members = 0;
  // The cluster's upgrade is not finished, so only this node's log was read, and there are no
  // tokens.
  bool is_local = false;
  AddedChunks added = {};  // as of BucketChanges; only if the request names a bucket
};

}  // namespace carillon
