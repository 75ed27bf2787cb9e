#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/chunk/chunk_writes.h"
#include "base/process/budget.h"
#include "server/ingest/post_terms.h"

namespace carillon {

inline constexpr std::size_t kMaxPostedChunks = 10'000;
inline constexpr std::size_t kMaxPostErrors = 100;

// The chunk whose `value` holds `lines`, which the caller has parsed as `events` JSON objects. Only
// this function sets ChunkInfo::is_checked.
ChunkToWrite MakeCheckedChunk(ChunkKey key, SharedBytes value, std::uint64_t events,
                              ByteSpan lines);

struct CutRules {
  PostTarget target = {};
  PostTerms terms = {};
  std::string idempotency_key = {};  // a random one, if the request has none
  Epoch oldest = {};                 // the oldest second that the bucket's ttl still covers
  Epoch oldest_at_arrival = {};      // `oldest` at the request's first attempt
  std::uint64_t max_future_seconds = 0;
  StateVersion generation = {};  // of the bucket
  // Which events go into chunks, by their index in the request. Empty: see CutIntoChunks.
  std::vector<bool> selected = {};
};

struct PostError {
  std::size_t index = 0;  // among the events of the request, from 0
  std::size_t line = 0;   // of the body, from 1
  std::string text;
};

struct PostCounts {
  std::size_t accepted = 0;
  std::size_t rejected = 0;
  std::size_t repeats = 0;  // of the accepted ones: an earlier request had them, by their ids
  std::size_t deleted = 0;  // of the accepted ones, as in ChunkWrites::Outcome
  // Of a blob or a writer's second: an earlier request has committed these events; they are late.
  bool already_stored = false;
  bool is_late = false;
  std::vector<PostError> errors;      // the first kMaxPostErrors
  std::vector<std::string> warnings;  // about accepted events

  void Reject(std::size_t line, const Status& why) {
    if (errors.size() < kMaxPostErrors) {
      errors.push_back(
          {.index = accepted + rejected, .line = line, .text = std::string(Message(why))});
    }
    ++rejected;
  }
};

// An accepted event that has an id, and a time of its own.
struct IdentifiedEvent {
  ClaimId claim;            // ClaimIdOfEvent
  std::uint32_t index = 0;  // among the events of the request
  std::uint32_t group = 0;  // in BodyIds::groups
};

struct BodyIds {
  std::vector<IdentifiedEvent> events;  // in the order of the body
  std::vector<ChunkKey> groups;         // the keys of their chunks, without numbers
};

struct CutBody {
  PostCounts counts;
  std::vector<ChunkToWrite> chunks;  // ordered by key
  BodyIds ids;
  std::size_t untimed_ids = 0;  // accepted events whose id does not count
};

// Cuts the events of a body into compressed chunks. An invalid event is counted and left out.
//
// If `rules.selected` is empty and an event has an id, the result has `ids` and no chunks. The
// caller then cuts the body again with a selection (repeat_check.h).
//
// The keys and lines of a second's chunks depend only on `body` and on the fields of `rules` other
// than `oldest`, so a retry with the same values yields the same chunks. They depend neither on
// other seconds, which may expire, nor on the version of zstd.
//
// The memory reservation `memory` grows to cover the body and the data derived from it.
// INVALID_ARGUMENT: the body is empty or a malformed array. OUT_OF_RANGE: it is too large, or needs
// more than kMaxPostedChunks. RESOURCE_EXHAUSTED: `memory` cannot grow. Pure.
StatusOr<CutBody> CutIntoChunks(std::string_view body, const CutRules& rules, Lease* memory);

// The chunks of the events in `rules.selected`, with the errors of CutIntoChunks. They have the
// places of the request only if the chunks of each second fit into one commit: a RepeatCheck takes
// the first place of a second for all.
StatusOr<std::vector<ChunkToWrite>> CutSelected(std::string_view body, CutRules rules,
                                                Lease* memory);

}  // namespace carillon
