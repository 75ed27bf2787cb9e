#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "base/status.h"
#include "query/parser/sql.h"

// In a statement with several stages, a source (a query over one bucket) has no SQL of its own: it
// may hold the results of earlier stages. It goes to the other nodes as bytes, in place of the SQL.
// Pure; any thread. Bytes: docs/FORMATS.md, "ComputeChunks".
namespace carillon::sql {

// Serializes `source`, a query over one bucket, so that another node can compute a partial result
// of it. INVALID_ARGUMENT: it is too large for a request.
StatusOr<Bytes> EncodeSource(const Query& source);

// Decodes the query in another node's request for a partial result. `shared` is either the output
// of EncodeSource, or SQL text, which is parsed with ParseSql. INVALID_ARGUMENT: malformed.
StatusOr<std::shared_ptr<const Query>> ReadSharedSource(ByteSpan shared, const SqlOptions& options);

// Whether `shared` comes from EncodeSource, and is no SQL.
bool IsEncodedSource(ByteSpan shared);

}  // namespace carillon::sql
