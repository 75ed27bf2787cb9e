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
// The empty string is the empty cursor. INVALID_ARGUMENT: EncodeChangeCursor did not write it.
StatusOr<ChangeCursor> ParseChangeCursor(std::string_view text);

// Requires: `answer` is that of a request for `bucket`.
BucketChanges ChangesOfBucket(const ChangesAnswer& answer, const std::string& bucket);

}  // namespace carillon
