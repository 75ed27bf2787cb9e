#pragma once

#include <string>
#include <string_view>

#include "base/model/bucket_changes.h"
#include "base/model/listings.h"
#include "base/status.h"

// A node's answer to ListChanges as its clients see it: for one bucket, with an opaque cursor.
// Pure.
namespace carillon {

// Encodes a cursor as letters, digits, '-', and '_': about 40 characters for each node.
std::string EncodeChangeCursor(const ChangeCursor& cursor);
// Parses a result of EncodeChangeCursor. An empty string gives an empty cursor. INVALID_ARGUMENT:
// `text` is malformed.
StatusOr<ChangeCursor> ParseChangeCursor(std::string_view text);

// Extracts the changed seconds of `bucket` from a ListChanges response, and encodes the response's
// cursor as a string for a client. Requires: the request was for `bucket`.
BucketChanges ChangesOfBucket(const ChangesAnswer& answer, const std::string& bucket);

}  // namespace carillon
