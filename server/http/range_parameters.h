#pragma once

#include <string>

#include "server/http/query_string.h"
#include "server/node/protocol/input.h"

namespace carillon {

class EventFilter;

// Which seconds of which bucket, and what of them: the parameters bucket, from, to, dc, cell, type,
// subtype, partial. Without from and to: the last kDefaultRangeSeconds and this second.
struct RangeParameters {
  std::string bucket;
  EpochRange range;
  ChunkFilter filter;
  bool allow_partial = false;
};
// INVALID_ARGUMENT names the parameter. Without from, the condition `where` can set the range
// (EventFilter::RangeOr); it may be null.
StatusOr<RangeParameters> ParseRange(const QueryString& query, std::uint64_t now_seconds,
                                     const EventFilter* where = nullptr);

// The parameter `bucket`, or the default one. INVALID_ARGUMENT: not a name.
StatusOr<std::string> BucketOf(const QueryString& query);
// Whether the request has follow=1 or complete=1.
bool Follows(const QueryString& query);

}  // namespace carillon
