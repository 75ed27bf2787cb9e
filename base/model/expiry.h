#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/model/bucket.h"
#include "base/model/chunk_key.h"
#include "base/reason.h"
#include "base/status.h"

// Whether stored events are kept, hidden, or gone. Times are seconds since 1970. A ttl or a time of
// expiry of 0 means forever. Pure. Design: docs/design/0028-changing-a-ttl.md.
namespace carillon {

// The time of expiry that a record gets when it is written. A longer ttl extends it later
// (ExtendedExpiry).
inline std::uint64_t ExpireAt(Epoch epoch, std::uint64_t ttl_seconds) {
  return ttl_seconds == 0 ? 0 : epoch.value() + ttl_seconds;
}

inline bool IsExpired(std::uint64_t expire_at, std::uint64_t now_seconds) {
  return expire_at != 0 && expire_at <= now_seconds;
}

inline std::uint64_t LaterExpiry(std::uint64_t a, std::uint64_t b) {
  return a == 0 || b == 0 ? 0 : std::max(a, b);
}

// The first second that a bucket with this ttl shows, and accepts events for.
inline Epoch FirstKept(std::uint64_t ttl_seconds, std::uint64_t now_seconds) {
  return Epoch(ttl_seconds == 0 ? 0 : now_seconds - std::min(now_seconds, ttl_seconds));
}

enum class Retention : std::uint8_t {
  kKept,
  kHidden,  // by a ttl that was shortened: it uses disk space, and a longer ttl shows it again
  kGone,
};

struct RecordTimes {
  Epoch epoch;
  std::uint64_t expire_at = 0;
};

// Whether a stored record is visible, hidden by a shortened ttl, or expired. `ttl_seconds` is the
// bucket's present ttl.
inline Retention RetentionOf(const RecordTimes& record, std::uint64_t ttl_seconds,
                             std::uint64_t now_seconds) {
  if (IsExpired(record.expire_at, now_seconds)) return Retention::kGone;
  return record.epoch < FirstKept(ttl_seconds, now_seconds) ? Retention::kHidden : Retention::kKept;
}

// The part of `range` that is older than the ttl, so that readers see no events in it. The result
// may be empty.
inline EpochRange PastTtl(const EpochRange& range, std::uint64_t ttl_seconds,
                          std::uint64_t now_seconds) {
  const Epoch limit = std::min(range.limit, FirstKept(ttl_seconds, now_seconds));
  return {.first = range.first, .limit = std::max(range.first, limit)};
}

inline bool IsLongerTtl(std::uint64_t ttl_seconds, std::uint64_t before_seconds) {
  return before_seconds != 0 && (ttl_seconds == 0 || ttl_seconds > before_seconds);
}

// The warning that a longer ttl applies only to new events, because the cluster's upgrade to
// version 0.5 (kLevel5) is not finished.
inline std::string WarningOfLongerTtl(std::string_view bucket, std::uint64_t ttl_seconds) {
  return fmt::format(
      "the stored events of {} keep their original ttl; only new events get {}, because the "
      "upgrade is not finished",
      bucket, FormatTtl(ttl_seconds));
}

// The NOT_FOUND error for a read of an expired chunk. Clients of every release recognize it as a
// removal (SaysRemoved), so a reader that has listed the chunk skips it.
inline Status ChunkHasExpired(const ChunkKey& chunk) {
  return WithReason(NotFound("chunk {} has expired and was removed", ToString(chunk)),
                    ErrorReason::kChunkExpired);
}

inline bool SaysExpired(const Status& status) {
  return HasReason(status, ErrorReason::kChunkExpired);
}

}  // namespace carillon
