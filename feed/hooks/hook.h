#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/model/chunk_key.h"
#include "base/model/system_buckets.h"
#include "base/status.h"

// A hook posts each second of a bucket to a program that listens for HTTP.
namespace carillon {

// kHooksBucket has the definitions, in second 0, and the hooks' delivery records, hour by hour.
// These are the types of its chunks; the subtype is the hook's name.
inline constexpr char kHookType[] = "hook";
inline constexpr char kReplayType[] = "replay";
inline constexpr char kDeliveredType[] = "delivered";

// The cell of the chunks that store a hook's responses. Their subtype is the hook's name.
inline constexpr char kAnswerCell[] = "hook";

inline constexpr std::size_t kMaxHooks = 32;       // of a ring
inline constexpr std::uint64_t kMinHookDelay = 2;  // in seconds; also the default
inline constexpr std::uint64_t kMaxHookDelay = 3600;

struct Hook {
  std::string name;
  std::string url;  // 127.0.0.1 is the machine of whichever node delivers
  std::string bucket = "events";
  std::string types;        // "web,api"; empty: all
  bool events = false;      // the body has the events, not the keys of their chunks
  std::string store;        // BUCKET:TYPE for the events in answers; empty: none are stored
  std::uint64_t since = 0;  // the first second
  std::uint64_t id = 0;     // distinguishes it from earlier hooks of its name
  // A second is delivered this many seconds after its end. Later events are delivered as late.
  std::uint64_t delay = kMinHookDelay;
  friend bool operator==(const Hook&, const Hook&) = default;

  bool Wants(std::string_view type) const;
  // False for the hook's own stored responses, which would cause an endless loop.
  bool Wants(const ChunkKey& key) const;
  // The bucket and the type under which the hook's responses are stored: the two parts of `store`,
  // which is "BUCKET:TYPE".
  std::string StoreBucket() const;
  std::string StoreType() const;
  // The cell of this hook's delivery records.
  std::string RecordCell() const;
};

// INVALID_ARGUMENT: an invalid name, URL, or delay. AllowedHosts checks the host.
Status Validate(const Hook& hook);

// Encodes a hook as a line of JSON, and decodes it. DATA_LOSS: the line is malformed.
std::string EncodeHook(const Hook& hook);
StatusOr<Hook> DecodeHook(std::string_view line);

// Converts the body of the HTTP response to a hook's request into events, one on each line. Removes
// a byte order mark, carriage returns, and empty lines. INVALID_ARGUMENT names the first line that
// is not a JSON object.
StatusOr<std::string> EventsOfAnswer(std::string_view answer);

// The seconds [first, limit), which a hook is to deliver again.
struct Replay {
  std::uint64_t first = 0;
  std::uint64_t limit = 0;
};
std::string EncodeReplay(const Replay& replay);
StatusOr<Replay> DecodeReplay(std::string_view line);

}  // namespace carillon
