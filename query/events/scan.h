#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/model/chunk_key.h"
#include "query/events/event_reader.h"
#include "query/plan/query.h"
#include "query/result/partial.h"

namespace carillon::sql {

// The fields that can hold an event's time. The first valid one counts, and the collector writes
// the first.
inline constexpr const char* kTimeNames[] = {"timestamp", "@timestamp", "time"};

// Returns an event's time in microseconds. `told` has the values of the event's time fields
// (kTimeNames), and `second` is the start of the chunk's second, in microseconds. The result is the
// first of those times that lies within the second, or else `second`.
std::int64_t TimeOfEvent(std::span<const Value> told, std::int64_t second);
// The value of random() for a row: a hash of `place`, the row's origin. It is deterministic, so
// that a partial result is the same when it is computed again.
Value RandomOf(const Place& place);

// Adds the events of chunks to a partial result. One caller at a time.
class Scan {
 public:
  struct Counts {
    std::uint64_t events = 0;
    std::uint64_t unreadable = 0;  // lines that are no JSON objects: passed over
  };

  // `query` and `partial` outlive the scan.
  Scan(const Query* query, Partial* partial);

  // `ndjson`: the chunk's events. Errors: those of Partial::Add; INVALID_ARGUMENT: an unquoted
  // field name is ambiguous.
  Status Add(const ChunkKey& key, ByteSpan ndjson);
  // Adds the events `ndjson` of a chunk as the other Add does, for a caller that already has
  // `key_hash`, the Hash64 of the key's text.
  Status Add(const ChunkKey& key, std::uint64_t key_hash, ByteSpan ndjson);
  // Adds a chunk by its number of events alone. Requires: CountsOnly(query).
  Status AddCount(const ChunkKey& key, std::uint64_t events);

  const Counts& counts() const { return counts_; }

 private:
  void NoteMissingFields(const EventReader& reader);

  const Query* const query_;
  Partial* const partial_;
  EventReader reader_;               // of the fields
  EventReader timed_reader_;         // of the fields and the time
  std::vector<std::size_t> fields_;  // columns that the reader fills, in its order
  std::vector<std::size_t> times_;
  std::vector<std::size_t> events_;
  std::optional<std::size_t> random_;
  std::vector<Value> read_;  // by the reader: the fields, then those of the time
  std::vector<Value> row_;
  Counts counts_;
};

// Adds the rows of `inner`, the result of the subquery in the FROM of `query`, to `partial` as
// input rows. If the subquery's rows come in several results, `part` numbers this one. Rows with
// equal sort keys are ordered by `part`, and then by their position in `inner`; in reverse if the
// first sort key is DESC.
Status AddRows(const Query& query, const Result& inner, Partial* partial, std::uint64_t part = 0);

// EncodeRows serializes rows to be kept in memory. AddEncodedRows is AddRows for those bytes, and
// allocates no memory per row.
Bytes EncodeRows(const Result& result);
Status AddEncodedRows(const Query& query, ByteSpan inner, Partial* partial, std::uint64_t part);

}  // namespace carillon::sql
