#pragma once

#include <cstddef>

#include "server/http/router.h"

// POST /v1/events?bucket&dc&cell&type&subtype: stores the events of the body
// (docs/using/SENDING.md, "Batches to a node").
namespace carillon {

inline constexpr std::size_t kMaxPostBodyBytes = std::size_t{8} << 20;  // as it is sent
inline constexpr std::size_t kMaxIdempotencyKeyBytes = 255;

void HandlePostEvents(const RouteContext& context, HttpRequest request, Reply reply);

// PUT /v1/chunks/KEY?commit=1&bucket&seal&seal_epoch&leaves: stores and commits a blob
// (server/ingest/blob.h).
void HandlePutBlob(const RouteContext& context, HttpRequest request, Reply reply);

// PUT /v1/writers/NAME/EPOCH?bucket&dc&cell&type&subtype&part&more: stores and seals a second
// (server/ingest/writer_second.h).
void HandlePutSecond(const RouteContext& context, HttpRequest request, Reply reply);
// DELETE /v1/writers/NAME?bucket&dc: the writer leaves.
void HandleDeleteWriter(const RouteContext& context, HttpRequest request, Reply reply);

}  // namespace carillon
