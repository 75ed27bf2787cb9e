#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/model/chunk_info.h"
#include "base/status.h"
#include "query/plan/query.h"
#include "query/values/value.h"
#include "server/node/protocol/input.h"
#include "server/query/columns/column_stamp.h"

// The request that asks a node to compute its part of a query, and the reply. They are the bodies
// of a call between nodes (CallMethod::kComputeChunks; docs/FORMATS.md, "Node to node"). Pure.
namespace carillon {

// Asks a node to compute its part of a query. It has the original SQL and the value of now(), from
// which the sender and the receiver derive the same plan.
struct ComputeRequest {
  std::string sql;
  std::int64_t now_us = 0;
  std::vector<sql::Value> parameters;  // their strings are not owned
  std::string bucket;
  std::vector<ChunkInfo> chunks;  // key, size, and CRC, as their manifest lists them
  // Instead of `chunks`: whole hours that the node computes from its column files, if those are up
  // to date (ColumnStamp).
  std::vector<AskedHour> hours = {};
  std::uint64_t share = 0;  // of the member that is asked, as of ChunkOwners::Shares
  // Instead of `chunks`: spans that the node computes if its column files match.
  SpanDigests spans = {};
};

// A request's `sql` begins with a zero byte and kSqlVersion. A node refuses any other version, so
// that no answer mixes the rules of two releases; the coordinator then reads the chunks itself.
inline constexpr std::uint8_t kSqlVersion = 11;
std::string WithVersionBytes(std::string_view text);
// Removes those bytes from `text`, and returns the version; 0 without them.
std::uint8_t TakeVersionBytes(std::string_view* text);

struct ComputeCounts {
  std::uint64_t chunks = 0;
  std::uint64_t events = 0;
  std::uint64_t bytes = 0;       // of values
  std::uint64_t unreadable = 0;  // lines that are no JSON objects
  std::uint64_t kept = 0;        // events whose results were cached
  // The fields for which the query had to read events, because a block of a column file had no
  // column for them.
  std::set<std::string> without_column = {};

  void Add(const ComputeCounts& other) {
    without_column.insert(other.without_column.begin(), other.without_column.end());
    kept += other.kept;
    chunks += other.chunks;
    events += other.events;
    bytes += other.bytes;
    unreadable += other.unreadable;
  }
};

// Which of the whole hours that a ComputeRequest asked for (its `hours`) the node could compute
// from its column files.
struct ComputedHours {
  std::vector<std::uint64_t> hours;  // those whose stamp matched; nothing of the others is computed
  std::uint64_t events = 0;          // in those hours, within the query's time range
  std::vector<ChunkKey> missing;     // needed chunks of those hours that are not intact here
  std::set<std::uint64_t> spans = {};  // those that matched; they count in the two above
  friend bool operator==(const ComputedHours&, const ComputedHours&) = default;
};

struct ComputeReply {
  Bytes partial;  // sql::Partial::Encode
  ComputeCounts counts;
  std::vector<std::uint32_t> missing;  // indexes of the chunks that are not intact here
  ComputedHours hours = {};
};

Bytes Encode(const ComputeRequest& request);
// Strings in the result point into `bytes`. INVALID_ARGUMENT: malformed.
StatusOr<ComputeRequest> DecodeComputeRequest(ByteSpan bytes);
// Returns the id by which CallMethod::kCancelCompute cancels a request: a hash of its encoding.
Bytes ComputeIdOf(ByteSpan request);
Bytes Encode(const ComputeReply& reply);
// DATA_LOSS: malformed.
StatusOr<ComputeReply> DecodeComputeReply(ByteSpan bytes);

// The reply to CallMethod::kCancelCompute while ChunkComputer::WaitsForDisk; otherwise it is empty.
inline constexpr std::string_view kWaitsForDiskReply = "disk";

}  // namespace carillon
