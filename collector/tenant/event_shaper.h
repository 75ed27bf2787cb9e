#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ingest/json_document.h"
#include "base/model/bucket.h"
#include "collector/dialects/event_batch.h"
#include "collector/tenant/tenant.h"
#include "collector/user_agent/user_agent_cache.h"

namespace carillon {

// Fields that only the collector sets: a client's are taken out.
inline constexpr std::string_view kReceivedField = "_received";
inline constexpr std::string_view kAddressField = "_ip";
inline constexpr std::string_view kUserAgentField = "_user_agent";
inline constexpr std::string_view kParsedUserAgentField = "_ua";
// An event larger than this might not fit a chunk, however well it compresses.
inline constexpr std::size_t kMaxShapedEventBytes = std::size_t{4} << 20;
// As buckets have it unless told otherwise.
inline constexpr std::size_t kMaxChunkBytes = 512'000;

// The buckets as the cluster has reported them last.
using KnownBuckets = std::map<std::string, BucketProperties, std::less<>>;

// The size of the largest chunk that `bucket` takes, as far as it is known. `buckets` may be null.
std::size_t MaxChunkBytesOf(const KnownBuckets* buckets, std::string_view bucket);

// The age up to which an event is accepted: the tenant's limit, but no more than the bucket
// takes. `ttl_seconds` is nullopt while the collector does not know the bucket; the cluster then
// decides, and what it refuses becomes a dead letter.
std::int64_t MaxAgeSeconds(const Tenant& tenant, std::optional<std::uint64_t> ttl_seconds);

// Events that were filed under their time of arrival instead of their own.
struct ReplacedTimes {
  std::size_t unreadable = 0;
  std::size_t too_old = 0;  // by a guessed time
  std::size_t too_new = 0;
  std::size_t all() const { return unreadable + too_old + too_new; }
};

// What is known of a request's events beyond their bytes.
struct RequestOrigin {
  std::string_view address;     // of the client; empty: not known
  std::string_view user_agent;  // may be empty
  std::int64_t received_us = 0;
  const UserAgentParser* user_agents = nullptr;  // nullptr: none is parsed. Always the same one
  const KnownBuckets* buckets = nullptr;         // nullptr: none is known
  // The sender would not learn of a rejection. So an event that the bucket will refuse for its age,
  // or for its size, goes on, and becomes a dead letter.
  bool passes_old = false;
  bool passes_large = false;
};

// One event as it will be stored, and where.
struct ShapedEvent {
  std::string_view bucket;
  std::string_view type;
  std::string_view subtype;
  std::int64_t time_us = 0;
  std::string_view id;
  std::string_view json;
};

// Turns what clients sent into what is stored: an object in one line with `timestamp`, `type`,
// `subtype` unless that is empty, and the fields the tenant's enrichment sets. Where it goes:
//
//   bucket         the tenant's
//   type, subtype  of an event in a stream: "a.b" -> a, b; without a dot it has no subtype;
//                  without a stream: the event's own `type` and `subtype`, or the tenant's type
//   all three      as the first matching StreamPlace says; then as the rules say
//
// Threads: one caller at a time. Keeps the memory of the largest batch so far, up to 8 MiB.
class EventShaper {
 public:
  // Shapes the events of `batch` that were taken; rejects there those that are blocked, too large,
  // no objects, or too old by a time that they state. What a rule drops is in neither. Requires:
  // `tenant` and `batch` outlive the result, which is valid until the next call.
  const std::vector<ShapedEvent>& Shape(const Tenant& tenant, const RequestOrigin& origin,
                                        SentEvents* batch);

  // Of the last call.
  std::size_t dropped() const { return dropped_; }
  const ReplacedTimes& replaced_times() const { return replaced_; }
  // Events that were filed under a guessed time far before their arrival.
  std::size_t far_guesses() const { return far_guesses_; }

 private:
  struct Span {
    std::size_t begin = 0;
    std::size_t size = 0;
  };
  struct Piece {            // of shaped_, until text_ no longer grows
    std::size_t place = 0;  // in the batch
    Span bucket;
    Span type;
    Span subtype;
    Span json;
  };

  void Place(const Tenant& tenant, const EventFields& fields);
  void ShapeOne(const Tenant& tenant, const RequestOrigin& origin, std::size_t place,
                SentEvents* batch);
  bool IsTooOld(const Tenant& tenant, const RequestOrigin& origin, const EventFields& fields) const;
  std::int64_t PlaceTime(const Tenant& tenant, const RequestOrigin& origin,
                         const EventFields& fields);
  void CutOff();
  void RemoveReserved();
  void AppendJson(const Tenant& tenant, const RequestOrigin& origin, const NativeFields& native,
                  std::int64_t time_us);
  std::string_view UserAgentOf(const Tenant& tenant, const RequestOrigin& origin);
  Span Keep(std::string_view text);
  std::string_view View(Span span) const { return {text_.data() + span.begin, span.size}; }

  JsonDocument document_;
  JsonValue root_;  // of the event being shaped: of document_, or as its dialect has it
  UserAgentCache user_agents_;
  RuledEvent event_;
  std::string scratch_;
  std::string text_;
  std::vector<Piece> pieces_;
  std::vector<ShapedEvent> shaped_;
  std::size_t dropped_ = 0;
  ReplacedTimes replaced_;
  std::size_t far_guesses_ = 0;
};

}  // namespace carillon
