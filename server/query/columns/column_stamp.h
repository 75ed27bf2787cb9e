#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "base/bytes.h"
#include "base/hash.h"
#include "storage/digest.h"

// The newest column file of an hour has a stamp (ColumnFile::state). It records which data the
// hour's files were built from, so that a query can tell whether they are current. Pure. Format:
// docs/FORMATS.md, "Column file".
namespace carillon {

// An hour that a query asks a node to compute from column files, without listing its chunks.
struct AskedHour {
  std::uint64_t hour = 0;  // since 1970
  Hash128Value token;      // the hour's entry in HourTokens when the query began
  friend bool operator==(const AskedHour&, const AskedHour&) = default;
};

// An hour that grows has no stamp, so its files are compared with its list in *spans* of this many
// seconds. A span is named by its first second, a multiple of that number.
inline constexpr std::uint64_t kSpanSeconds = 10;
constexpr std::uint64_t SpanOfEpoch(std::uint64_t epoch) {
  return epoch / kSpanSeconds * kSpanSeconds;
}
// For each span, the sum of DigestOfChunk over the chunks of one primary.
using SpanDigests = std::map<std::uint64_t, Digest>;

struct ColumnStamp {
  // Present if the column files hold exactly those chunks of the hour whose primary this node is,
  // according to a listing of the hour's manifests.
  struct Listed {
    Hash128Value token;            // of the hour, both before and after the list
    std::uint64_t share = 0;       // identifies the node's partitions; see ChunkOwners::Shares
    std::uint64_t expires_at = 0;  // of the chunk that expires first; 0: none does
    Digest chunks;                 // the sum of their DigestOfChunk
    friend bool operator==(const Listed&, const Listed&) = default;
  };

  Digest stored;                 // of the node's data for the hour, taken before the list
  std::optional<Listed> listed;  // nullopt: the files lack chunks, or the list was not certain
  friend bool operator==(const ColumnStamp&, const ColumnStamp&) = default;
};

Bytes Encode(const ColumnStamp& stamp);
// Decodes a column file's record of the data that its hour's files were built from. nullopt: the
// file has no such record, as while its hour still receives events.
std::optional<ColumnStamp> DecodeColumnStamp(ByteSpan bytes);

// The digest of one chunk. The digest of a set of chunks is the sum of these. `key_hash`: Hash64 of
// the chunk key's text.
Digest DigestOfChunk(std::uint64_t key_hash, std::uint32_t value_crc);

enum class StampMatch : std::uint8_t {
  kMatches,   // a query can use the files without listing the hour
  kOutdated,  // a query must list the hour until the stamp is renewed
  kExpiring,  // a chunk has expired or is about to, so the stamp cannot match
};
// Decides whether a query can use an hour's column files without listing its manifests. `stamp`
// records which data the files were built from, and must match `wanted`: the hash of the hour's
// data when the query began (`token`), the hash of this node's primary partitions (`share`), and
// the digest of the chunks that the files hold now. `now`: seconds since 1970.
StampMatch MatchStamp(const std::optional<ColumnStamp>& stamp, const ColumnStamp::Listed& wanted,
                      std::uint64_t now);

// Whether a chunk that expires at `expires_at` is still visible to a query that begins at `now`,
// with a margin for clock skew.
bool OutlastsQuery(std::uint64_t expires_at, std::uint64_t now);

}  // namespace carillon
