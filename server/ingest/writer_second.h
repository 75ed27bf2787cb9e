#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/ingest/json_document.h"
#include "server/ingest/event_cutter.h"

// The events of one second that a named writer sends (PUT /v1/writers). The node cuts them into
// chunks, whose keys make a repeat harmless (docs/design/0026-posted-events.md). Pure. Threads:
// any.
namespace carillon {

inline constexpr std::uint32_t kMaxWriterPart = 255;

struct WriterSecond {
  std::string writer = {};
  Epoch epoch = {};
  std::uint32_t part = 0;
  bool has_more = false;  // further parts follow

  // Of that second, or with `has_more`, of the one before.
  Seal seal() const;
};

// INVALID_ARGUMENT: a name, the epoch, or the part.
Status Validate(const WriterSecond& second, const PostTarget& target);

struct WriterRules {
  WriterSecond second;
  PostTarget target;
  StateVersion generation;  // of the bucket
  std::uint32_t max_chunk_bytes = 0;
  ParsingRoom room = nullptr;
};

struct WriterChunks {
  PostCounts counts;
  std::vector<ChunkToWrite> chunks;  // ordered by key
  // As in ChunkWrites::Order.
  std::function<std::vector<ChunkToWrite>(const ChunkKey& before, ByteSpan rest)> recut;
};

// Makes chunks of the events in `body`, for each type and subtype as few as fit. Events stay as
// they are, and an invalid one is counted and left out. If one chunk holds exactly `body`, its
// value is `frame`, from which DecodeStorableFrame made `body`; `frame` may be empty.
//
// The key of the first chunk of a type depends only on the events, the writer, the part, and
// `generation`. A later key also depends on where its chunk begins.
//
// OUT_OF_RANGE: the body needs more chunks than a commit takes. Other errors: those of
// `rules.room`. Memory: twice the body, and what that room grants.
StatusOr<WriterChunks> CutWriterSecond(ByteSpan body, SharedBytes frame, const WriterRules& rules);

}  // namespace carillon
