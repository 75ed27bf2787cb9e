#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/ingest/native_event.h"
#include "base/model/claim.h"

// What makes a repeated POST /v1/events yield the same chunks on any node
// (docs/design/0026-posted-events.md). Pure. Threads: any.
namespace carillon {

// For so long a cluster remembers an Idempotency-Key. It is the ttl of kIdempotencyBucket.
inline constexpr std::uint64_t kIdempotencySeconds = 86'400;
inline constexpr char kIdempotencyBucket[] = "claims-86400s";

// Where the events of a request go. All are valid names of a chunk key.
struct PostTarget {
  std::string bucket = {};
  std::string dc = "1";
  std::string cell = "cell0";
  std::string type = "event";  // of an event without one
  std::string subtype = {};    // likewise
};

// All that the chunks depend on besides the request. The first attempt fixes the terms: they are
// the owner of the key's claim.
struct PostTerms {
  std::uint64_t arrival_ms = 0;                          // since 1970; 47 bits
  std::uint32_t max_chunk_bytes = 0;                     // 24 bits
  std::uint64_t fingerprint = 0;                         // 56 bits
  SmallNumbers small_numbers = SmallNumbers::kAreTimes;  // 1 bit; 0.3 knows only this value
  friend bool operator==(const PostTerms&, const PostTerms&) = default;
};

// The key from which a request's claim and chunk numbers follow. The claims and the removed chunks
// of an earlier bucket with the same name have another one. `generation`: GenerationOfBucket.
std::string KeyInGeneration(std::string_view idempotency_key, StateVersion generation);

// Tells requests apart that have the same key. `body` is decompressed. Cost: a hash of the body.
std::uint64_t FingerprintOf(const PostTarget& target, std::string_view body);

// `ballot` counts from 0. The next one is claimed only if nobody can win this one.
ClaimId ClaimIdOfPost(std::string_view bucket, std::string_view idempotency_key,
                      std::uint32_t ballot);
ClaimOwner OwnerOfTerms(const PostTerms& terms);
PostTerms TermsOfOwner(const ClaimOwner& owner);

// The number of a request's chunk. `ordinal` counts its chunks of one second, type, and subtype.
// Requires: ordinal < 2^30.
std::uint64_t PostedChunkNumber(std::string_view idempotency_key, std::uint64_t fingerprint,
                                std::uint64_t ordinal, ByteSpan lines);

}  // namespace carillon
