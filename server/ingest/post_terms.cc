#include "server/ingest/post_terms.h"

#include <span>

#include "base/hash.h"

// Nodes of all versions must agree on these functions: see docs/FORMATS.md, "Idempotency keys".
namespace carillon {
namespace {

constexpr std::size_t kArrivalBytes = 6;
constexpr std::size_t kChunkLimitBytes = 3;
constexpr std::size_t kFingerprintBytes = 7;
constexpr std::size_t kRequestHashBytes = 8;
constexpr int kBitsBelowPlace = 31;
// Releases up to 0.10.0 set these bits above the time of arrival in their stored claims.
constexpr std::uint64_t kTimeRuleBits = std::uint64_t{0b111} << 45;

void StoreLittleEndian(std::uint64_t number, std::span<std::uint8_t> bytes) {
  for (std::uint8_t& byte : bytes) {
    byte = static_cast<std::uint8_t>(number);
    number >>= 8;
  }
}

std::uint64_t LoadLittleEndian(std::span<const std::uint8_t> bytes) {
  std::uint64_t number = 0;
  for (std::size_t i = 0; i < bytes.size(); ++i) number |= std::uint64_t{bytes[i]} << (8 * i);
  return number;
}

ClaimId ClaimIdOfText(std::string_view text) {
  const Hash128Value hash = Hash128(text);
  Uuid id;
  StoreLittleEndian(hash.low, std::span(id.bytes).first(8));
  StoreLittleEndian(hash.high, std::span(id.bytes).last(8));
  return ClaimId(id);
}

}  // namespace

std::string KeyInGeneration(std::string_view idempotency_key, StateVersion generation) {
  if (generation.value() == 0) return std::string(idempotency_key);
  return fmt::format("{}\n{}", idempotency_key, generation.value());  // no header has a line feed
}

std::uint64_t FingerprintOf(const PostTarget& target, std::string_view body) {
  const std::string text = fmt::format("{}:{}:{}:{}:{}", target.dc, target.cell, target.type,
                                       target.subtype, Hash64(body));
  return Hash64(text) >> (64 - (8 * kFingerprintBytes));
}

ClaimId ClaimIdOfPost(std::string_view bucket, std::string_view idempotency_key,
                      std::uint32_t ballot) {
  return ClaimIdOfText(fmt::format("POST{}:{}:{}", ballot == 0 ? "" : std::to_string(ballot),
                                   bucket, idempotency_key));
}

ClaimOwner OwnerOfTerms(const PostTerms& terms) {
  Uuid owner;
  const std::span bytes(owner.bytes);
  StoreLittleEndian(terms.arrival_ms, bytes.first(kArrivalBytes));
  StoreLittleEndian(terms.max_chunk_bytes, bytes.subspan(kArrivalBytes, kChunkLimitBytes));
  StoreLittleEndian(terms.fingerprint, bytes.last(kFingerprintBytes));
  return ClaimOwner(owner);
}

PostTerms TermsOfOwner(const ClaimOwner& owner) {
  const Uuid value = owner.value();
  const std::span bytes(value.bytes);
  const std::uint64_t arrival = LoadLittleEndian(bytes.first(kArrivalBytes));
  return {.arrival_ms = arrival & ~kTimeRuleBits,
          .max_chunk_bytes = static_cast<std::uint32_t>(
              LoadLittleEndian(bytes.subspan(kArrivalBytes, kChunkLimitBytes))),
          .fingerprint = LoadLittleEndian(bytes.last(kFingerprintBytes))};
}

std::string KeyOfBody(std::string_view body, const PostTerms& terms, std::uint64_t ttl_seconds) {
  const Hash128Value hash = Hash128(body);
  return fmt::format("\n{}:{}:{}:{}:{}", hash.high, hash.low, terms.fingerprint,
                     terms.max_chunk_bytes, ttl_seconds);
}

ClaimId ClaimIdOfEvent(std::string_view bucket, const ChunkKey& group, std::string_view scoped_id) {
  fmt::memory_buffer text;
  fmt::format_to(fmt::appender(text), "EVENT:{}:{}:{}:{}:{}:{}:{}", bucket, group.epoch.value(),
                 group.dc, group.cell, group.type, group.subtype, scoped_id);
  return ClaimIdOfText({text.data(), text.size()});
}

ClaimId NextBallotOf(const ClaimId& id) {
  return ClaimIdOfText("NEXT:" + ToString(id.value()));
}

ClaimOwner OwnerOfHolder(const EventHolder& holder) {
  Uuid owner;
  const std::span bytes(owner.bytes);
  StoreLittleEndian(holder.arrival_ms, bytes.first(kArrivalBytes));
  bytes[kArrivalBytes] = holder.is_in_chunks ? 1 : 0;
  StoreLittleEndian(holder.request, bytes.last(kRequestHashBytes));
  return ClaimOwner(owner);
}

EventHolder HolderOfOwner(const ClaimOwner& owner) {
  const Uuid value = owner.value();
  const std::span bytes(value.bytes);
  return {.arrival_ms = LoadLittleEndian(bytes.first(kArrivalBytes)),
          .request = LoadLittleEndian(bytes.last(kRequestHashBytes)),
          .is_in_chunks = bytes[kArrivalBytes] == 1};
}

std::uint64_t HashOfRequest(std::string_view idempotency_key, std::uint64_t fingerprint) {
  return Hash64(fmt::format("{}:{}", fingerprint, idempotency_key));
}

// At least 2, as replicas take a number below 2^32 for one without a writer.
std::uint64_t FirstPlaceOf(std::uint64_t hash_of_request) {
  return (hash_of_request >> (64 - kBitsBelowPlace)) + 2;
}

std::uint64_t PlaceOfPosted(const ChunkKey& key) {
  return key.number >> kBitsBelowPlace;
}

std::uint64_t PostedChunkNumber(std::string_view idempotency_key, std::uint64_t fingerprint,
                                std::uint64_t ordinal, ByteSpan lines) {
  // The place keeps a request's chunks in order, also after a deletion (NextChunkNumber).
  const std::uint64_t request = HashOfRequest(idempotency_key, fingerprint);
  return ((FirstPlaceOf(request) + ordinal) << kBitsBelowPlace) |
         ((request ^ Hash64(lines)) & ((1U << kBitsBelowPlace) - 1));
}

}  // namespace carillon
