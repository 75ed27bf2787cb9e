#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/model/bucket_edges.h"
#include "base/model/chunk_key.h"
#include "base/status.h"
#include "base/time/clock.h"

// Why an answer is *partial*: it may lack an acknowledged event of its range. Such an answer is no
// success, unless its caller has asked for the rest. Pure. Design: docs/design/0032-losses.md.
namespace carillon {

// Every message of Shortfall::Refusal ends with these words. They are a protocol (ArrivedError).
inline constexpr std::string_view kRefusalOfPartialMark =
    ", or accept a partial result (--partial, partial=1)";

struct Shortfall {
  enum class Cause : std::uint8_t {
    kReplicasDown,
    kUnreadableChunk,
    kUndecodableChunk,
    kLoss,
    kEarlyRemoval,
    kExpiry,
    kGapInView,
    kMissingWriter  // only for a caller that has asked for complete seconds
  };

  Cause cause = Cause::kReplicasDown;
  std::string bucket;
  EpochRange seconds;
  std::string detail;  // the cause in words

  // "events of BUCKET from TIME to TIME may be missing: DETAIL".
  std::string Describe() const;
  // The error for a caller that needs a whole answer. It adds both ways on to Describe, and has the
  // reason kPartialAnswer. UNAVAILABLE if a later attempt can succeed, and otherwise DATA_LOSS.
  Status Refusal() const;
};

// `last_error`: of a node that did not respond; may be OK.
Shortfall ShortfallOfReplicas(std::string_view bucket, const EpochRange& seconds,
                              const Status& last_error = OkStatus());
// Whether a later attempt would fail too, after the read or decoding of a chunk returned `error`.
bool IsLastingDamage(const Status& error);
// Of a listed chunk whose read, or that of its dictionary, has failed with `error`.
Shortfall ShortfallOfChunk(std::string_view bucket, const ChunkKey& key, const Status& error);
// The same for a chunk that has the bytes which its writer put, but no events in them.
Shortfall ShortfallOfDecoding(std::string_view bucket, const ChunkKey& key, const Status& error);
// Of a read that expiry has overtaken at the second `first`.
Shortfall ShortfallOfExpiry(std::string_view bucket, Epoch first);
Shortfall ShortfallOfLoss(std::string_view bucket, const BucketLoss& loss);
// Of an expired hour that a view has not stored whole.
Shortfall ShortfallOfViewGap(std::string_view view, const EpochRange& hour);
// Of the first open loss that may have taken events of `range`. nullopt: there is none.
std::optional<Shortfall> FindLoss(std::string_view bucket, const BucketEdges& edges,
                                  const EpochRange& range);

// Decides whether expired events leave a hole in a read. A read that begins before the ttl loses
// its oldest seconds to expiry as a matter of course, as if it had begun a moment later. Only
// expiry that catches up with a read that is under way makes it partial. One caller at a time.
class ExpiryWatch {
 public:
  static constexpr Duration kGrace = std::chrono::seconds(2);

  // The read has delivered events.
  void NoteDelivery(Instant now) { first_delivery_ = first_delivery_.value_or(now); }
  bool IsOvertakenAt(Instant now) const {
    return first_delivery_ && now - *first_delivery_ > kGrace;
  }

 private:
  std::optional<Instant> first_delivery_;
};

}  // namespace carillon
