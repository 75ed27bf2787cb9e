#include "server/http/range_parameters.h"

#include <algorithm>

#include "base/model/event_name.h"
#include "base/time/moment.h"
#include "query/events/event_filter.h"
#include "ring/state/cluster_state.h"
#include "server/http/events_route.h"

namespace carillon {

StatusOr<std::string> BucketOf(const QueryString& query) {
  ASSIGN_OR_RETURN(std::string bucket, query.NonEmpty("bucket", kDefaultBucket));
  RETURN_IF_ERROR(CheckName("bucket", bucket));
  return bucket;
}

bool Follows(const QueryString& query) {
  return query.Flag("follow").value_or(false) || query.Flag("complete").value_or(false);
}

StatusOr<RangeParameters> ParseRange(const QueryString& query, std::uint64_t now_seconds,
                                     const EventFilter* where) {
  RangeParameters out;
  ASSIGN_OR_RETURN(out.bucket, BucketOf(query));
  const std::uint64_t back = std::min(now_seconds, kDefaultRangeSeconds);
  out.range = {.first = Epoch(now_seconds - back), .limit = Epoch(now_seconds + 1)};
  if (const auto from = query.Find("from")) {
    ASSIGN_OR_RETURN(out.range.first, ParseMoment("from", *from, Epoch(now_seconds)));
  } else if (where != nullptr && !Follows(query)) {
    ASSIGN_OR_RETURN(out.range, where->RangeOr(out.range));
  }
  if (const auto to = query.Find("to")) {
    ASSIGN_OR_RETURN(out.range.limit, ParseMoment("to", *to, Epoch(now_seconds), Edge::kLimit));
  } else if (Follows(query)) {  // it has no end, and may begin in the future
    out.range.limit = std::max(out.range.limit, out.range.first);
  }
  if (out.range.limit < out.range.first) {
    return InvalidArgument("to ({}) is before from ({})", out.range.limit, out.range.first);
  }
  ASSIGN_OR_RETURN(out.filter.dc, query.NonEmpty("dc", ""));
  ASSIGN_OR_RETURN(out.filter.cell, query.NonEmpty("cell", ""));
  ASSIGN_OR_RETURN(const std::string types, query.NonEmpty("type", ""));
  out.filter.type = NamesOf(types);
  out.filter.subtype = query.Find("subtype");  // empty is a subtype of its own
  if (out.filter.subtype) out.filter.subtype = NamesOf(*out.filter.subtype);
  ASSIGN_OR_RETURN(out.allow_partial, query.Flag("partial"));
  return out;
}

}  // namespace carillon
