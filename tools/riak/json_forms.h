#pragma once

#include <string>

#include "base/ingest/json_document.h"

// Compares JSON values regardless of their formatting, and rewrites JSON as ASCII. Pure; threads:
// any.
namespace carillon::riak {

// Whether `a` and `b` are the same JSON value. Ignores white space, escapes, and the order of
// members. Numbers are compared as they are written.
bool SameJson(JsonValue a, JsonValue b);

// `json` with \u escapes for all characters beyond ASCII, so that it means the same in UTF-8 and in
// Latin-1. Text that is not UTF-8 stays as it is.
std::string AsciiJson(std::string json);

}  // namespace carillon::riak
