#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/model/chunk_key.h"
#include "base/process/budget.h"
#include "base/status.h"

// Converts Riak's keys and values to chunk keys and events, and back. A value's format is detected
// from its bytes, because clients send wrong content types. Pure; threads: any.
namespace carillon::riak {

struct Content {
  Bytes value = {};
  std::string type = {};      // empty: the client named none
  std::string encoding = {};  // such as "gzip"; likewise
  std::string charset = {};   // likewise; in HTTP it is a part of the type
  friend bool operator==(const Content&, const Content&) = default;
};

struct Events {
  Bytes lines;  // valid NDJSON
  std::uint64_t count = 0;
  std::string why_wrapped = {};  // empty: the lines are the value's own events
};

// Converts the value of a Riak put to events. A JSON array of objects gives an event for each
// object. With `reads_sereal`, so does a Sereal list of hashes. Both may be inside a JSON string.
// Any other value is wrapped in one event, with the fields riak_content_type and riak_value, which
// is base64. INVALID_ARGUMENT: an event would be larger than kMaxEventBytes. If `memory` is given,
// the memory for decoding Sereal is reserved in it (see SerealToJson).
StatusOr<Events> EventsOfContent(const Content& content, bool reads_sereal,
                                 Lease* memory = nullptr);

// Whether a Riak put only repeats an earlier put of the same key. `stored` has the events that the
// key already holds, `content` is the new value, and `lines` is that value converted to events.
bool IsRepeatedPut(ByteSpan stored, const Content& content, ByteSpan lines);

// Converts a chunk's events to the value that a Riak get returns. A value that the put stored as
// base64 in a single event (EventsOfContent) is decoded. An array that the client put inside a JSON
// string is returned inside a JSON string again. Otherwise the events become one JSON array, or
// with `writes_sereal` a Sereal list. The JSON is ASCII, because Riak's Java client reads Latin-1
// unless the content type has a charset, and its Perl client does not recognize a content type with
// a charset as JSON.
Content ContentOfEvents(ByteSpan lines, bool writes_sereal);

// Parses a key of the Riak bucket `metadata`, such as "1428415043-1", into a ChunkKey in which only
// the epoch and the dc are set. INVALID_ARGUMENT: anything else.
StatusOr<ChunkKey> ParseMetadataKey(std::string_view text);

// Parses a value of the Riak bucket `metadata`: chunk keys separated by '|', possibly inside a JSON
// string. Returns them sorted and without duplicates. INVALID_ARGUMENT names a key that is
// malformed, or whose epoch or dc differs from that of `second`.
StatusOr<std::vector<ChunkKey>> ParseKeyList(std::string_view value, const ChunkKey& second);

}  // namespace carillon::riak
