#pragma once

#include <cstddef>
#include <functional>
#include <string_view>

#include "base/ingest/json_document.h"
#include "base/status.h"

namespace carillon {

// Receives a JSON value of a request body, or the reason why a line is not JSON. `line` counts from
// 1, and is where the value begins. The value is valid during the call. If the visitor returns an
// error, the rest of the body is not visited.
using BodyVisitor = std::function<Status(std::size_t line, const StatusOr<JsonValue>& value)>;

// Calls `visit` for each JSON value of a request body: the elements of one array, or values one
// after the other, each of which may span lines. A malformed body is read line by line, unless it
// is an array or pretty-printed. Each invalid line is then visited as an error. So is a line that
// seems to be part of a malformed value: one that is indented under an invalid line that opens an
// object or array, or one that stands between brackets or commas. The other lines are visited as
// values.
//
// INVALID_ARGUMENT: the body is an array or pretty-printed, and malformed. OUT_OF_RANGE: such a
// body has more than kMaxDocumentNodes. RESOURCE_EXHAUSTED: from `room`. Other errors: those of
// `visit`.
// Pure. Memory: 16 bytes for each value and name of a line, or of a body that is not NDJSON.
Status ForEachBodyValue(std::string_view body, const BodyVisitor& visit,
                        ParsingRoom room = nullptr);
// The same for a piece of a log, which may begin anywhere: any malformed body is read line by line.
Status ForEachLogValue(std::string_view body, const BodyVisitor& visit, ParsingRoom room = nullptr);

std::string_view WithoutByteOrderMark(std::string_view body);

}  // namespace carillon
