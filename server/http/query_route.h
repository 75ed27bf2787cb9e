#pragma once

#include "server/http/router.h"
#include "server/query/query_service.h"

namespace carillon {

inline constexpr std::size_t kMaxQueryBodyBytes = std::size_t{1} << 20;

// The body of POST /v1/query: {"sql": "...", "parameters": [...], "all": false, "partial": false}.
// INVALID_ARGUMENT names the JSON field that is wrong.
StatusOr<QueryRequest> ParseQueryRequest(ByteSpan body);

// The number of characters in `sql` before the position of `error`. nullopt: it has none.
std::optional<std::size_t> PositionIn(std::string_view sql, const Status& error);

// POST /v1/query: answers one SELECT, as JSON, or as NDJSON or CSV when `Accept` says so. An error
// in SQL has its `position`. The query is cancelled when the client disconnects.
void HandleQuery(const RouteContext& context, HttpRequest request, Reply reply);

}  // namespace carillon
