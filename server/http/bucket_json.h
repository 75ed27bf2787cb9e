#pragma once

#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/model/bucket.h"
#include "base/status.h"

namespace carillon {

// {"name","n_val","w","ttl","sync","max_chunk_bytes","quota_bytes_per_second","rack_quorum",
// "columns","pinned_fields"}, and "log_columns" if there are any;
// ttl as FormatTtl writes it.
std::string BucketJson(std::string_view name, const BucketProperties& properties);

// Reads any of those members but the name; an empty body changes nothing. ttl is "8d", "forever",
// or a number of seconds. INVALID_ARGUMENT names the member: unknown, twice, or of a wrong kind.
// `warning`, unless it is null, is set if a short ttl has no unit.
StatusOr<BucketChange> ParseBucketJson(ByteSpan body, std::string* warning = nullptr);

}  // namespace carillon
