#pragma once

#include <cstddef>
#include <string>

#include "base/bytes.h"
#include "base/process/budget.h"
#include "base/status.h"

// Sereal, the binary serialization of Perl programs, to and from JSON. Pure; threads: any.
namespace carillon::riak {

// The limit for a document's body after decompression, and for the JSON made from it.
inline constexpr std::size_t kMaxSerealBytes = std::size_t{64} << 20;
// The limit for nested tags. A reference to a hash or an array takes two levels.
inline constexpr int kMaxSerealDepth = 256;

// Whether `bytes` begin as a Sereal document does.
bool LooksLikeSereal(ByteSpan bytes);

// Reads versions 1 to 5, plain or compressed with Snappy, zlib, or zstd. The result has no white
// space, and the keys of each hash are sorted. Shared references are repeated, objects lose their
// class, and a string that is not UTF-8 is read as Latin-1.
//
// INVALID_ARGUMENT: the document is malformed, exceeds a limit, or has something that JSON cannot
// hold: a cycle, a regular expression, a frozen object, NaN, infinity, a float of more than 64
// bits, or user data in its header. The JSON may be at most 1 MiB plus 1,024 times the body.
//
// If `memory` is given, the function reserves in it the memory for the decompressed body, the JSON,
// and splitting the JSON into events. RESOURCE_EXHAUSTED: the reservation fails.
StatusOr<std::string> SerealToJson(ByteSpan document, Lease* memory = nullptr);

// Returns a Sereal document of version 2 with a reference to an array that has one element for each
// line of `events`. A line that is not JSON becomes a string, and so does an integer beyond 64
// bits.
Bytes EventsToSereal(ByteSpan events);

}  // namespace carillon::riak
