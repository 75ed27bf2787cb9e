#include "server/query/columns/column_stamp.h"

#include "base/coding.h"

namespace carillon {
namespace {

Hash128Value TakeHash(Decoder* decoder) {
  Hash128Value hash;
  hash.low = decoder->Fixed<std::uint64_t>();
  hash.high = decoder->Fixed<std::uint64_t>();
  return hash;
}

Digest TakeDigest(Decoder* decoder) {
  Digest digest;
  digest.count = decoder->Fixed<std::uint64_t>();
  digest.sum = TakeHash(decoder);
  return digest;
}

}  // namespace

Bytes Encode(const ColumnStamp& stamp) {
  Bytes out = EncodeDigest(stamp.stored);
  if (!stamp.listed) return out;
  PutFixed(&out, stamp.listed->token.low);
  PutFixed(&out, stamp.listed->token.high);
  PutFixed(&out, stamp.listed->share);
  PutFixed(&out, stamp.listed->expires_at);
  return out + EncodeDigest(stamp.listed->chunks);
}

std::optional<ColumnStamp> DecodeColumnStamp(ByteSpan bytes) {
  Decoder decoder(bytes);
  ColumnStamp stamp{.stored = TakeDigest(&decoder), .listed = {}};
  if (decoder.remaining() > 0) {
    ColumnStamp::Listed listed;
    listed.token = TakeHash(&decoder);
    listed.share = decoder.Fixed<std::uint64_t>();
    listed.expires_at = decoder.Fixed<std::uint64_t>();
    listed.chunks = TakeDigest(&decoder);
    stamp.listed = listed;
  }
  return decoder.Done() ? std::optional(stamp) : std::nullopt;
}

Digest DigestOfChunk(std::uint64_t key_hash, std::uint32_t value_crc) {
  Bytes key;
  PutFixed(&key, key_hash);
  return DigestOf(key, value_crc);
}

bool OutlastsQuery(std::uint64_t expires_at, std::uint64_t now) {
  constexpr std::uint64_t kMargin = 2;  // seconds: the clocks of nodes differ
  return expires_at > now + kMargin;
}

StampMatch MatchStamp(const std::optional<ColumnStamp>& stamp, const ColumnStamp::Listed& wanted,
                      std::uint64_t now) {
  if (!stamp || !stamp->listed) return StampMatch::kOutdated;
  const ColumnStamp::Listed& listed = *stamp->listed;
  // Expiry hides chunks before it changes a token.
  if (listed.expires_at != 0 && !OutlastsQuery(listed.expires_at, now)) {
    return StampMatch::kExpiring;
  }
  const bool matches = listed.token == wanted.token && listed.share == wanted.share &&
                       listed.chunks == wanted.chunks;
  return matches ? StampMatch::kMatches : StampMatch::kOutdated;
}

}  // namespace carillon
