#pragma once

#include "base/bytes.h"

// A body with `Content-Encoding: zstd` is a sequence of frames: the stored frames of chunks, and
// new frames for all other bytes.
namespace carillon {

// Compresses `text` of any size into frames that need no dictionary. Empty text gives no frame.
Bytes ZstdFramesOf(ByteSpan text);

}  // namespace carillon
