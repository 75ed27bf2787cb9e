#pragma once

#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "base/hash.h"
#include "storage/digest.h"

// The newest column file of an hour has a stamp, which describes all files of that hour
// (ColumnFile::state). Pure. Format: docs/FORMATS.md, "Column file".
namespace carillon {

// An hour that a query wants from a member without listing it.
struct AskedHour {
  std::uint64_t hour = 0;  // since 1970
  Hash128Value token;      // as of HourTokens, read when the query began
  friend bool operator==(const AskedHour&, const AskedHour&) = default;
};

struct ColumnStamp {
  // The files hold exactly the chunks that a list of the hour gave this node to compute.
  struct Listed {
    Hash128Value token;            // of the hour, both before and after the list
    std::uint64_t share = 0;       // the node's partitions, as of ChunkOwners::Shares
    std::uint64_t expires_at = 0;  // of the chunk that expires first; 0: none does
    Digest chunks;                 // the sum of their DigestOfChunk
    friend bool operator==(const Listed&, const Listed&) = default;
  };

  Digest stored;                 // all that the node stored of the hour before the list
  std::optional<Listed> listed;  // nullopt: the files lack chunks, or the list was not certain
  friend bool operator==(const ColumnStamp&, const ColumnStamp&) = default;
};

Bytes Encode(const ColumnStamp& stamp);
// nullopt: the file has no stamp, as while its hour grows.
std::optional<ColumnStamp> DecodeColumnStamp(ByteSpan bytes);

// `key_hash`: Hash64 of the key's text.
Digest DigestOfChunk(std::uint64_t key_hash, std::uint32_t value_crc);

enum class StampMatch : std::uint8_t {
  kMatches,   // the files can stand for a list of the hour
  kOutdated,  // they cannot until the hour is compared with a list again
  kExpiring,  // they never can again
};
// `wanted`: the token and the share of a query, and the chunks that the files hold now. `now`:
// seconds since 1970.
StampMatch MatchStamp(const std::optional<ColumnStamp>& stamp, const ColumnStamp::Listed& wanted,
                      std::uint64_t now);

// Whether something that expires at `expires_at` is still listed while a query of `now` begins.
bool OutlastsQuery(std::uint64_t expires_at, std::uint64_t now);

}  // namespace carillon
