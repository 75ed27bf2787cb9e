#pragma once

#include <string_view>

#include "base/bytes.h"
#include "base/status.h"

// The frame of a backup's small files: a magic, whose last character is the version, the content,
// and a CRC of both. Pure.
namespace carillon::backup {

Bytes Wrap(std::string_view magic, ByteSpan content);

// Checks the `magic` at the start of `file` and the CRC at its end, and returns a view of the bytes
// between them. DATA_LOSS: the file is damaged. FAILED_PRECONDITION: it is intact, but has another
// format version.
StatusOr<ByteSpan> Unwrap(std::string_view magic, ByteSpan file);

}  // namespace carillon::backup
