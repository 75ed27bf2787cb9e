#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/model/bucket_edges.h"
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

// The dc and cell of the chunks that store a hook's responses. Their subtype is the hook's name.
inline constexpr char kAnswerDc[] = "1";
inline constexpr char kAnswerCell[] = "hook";

inline constexpr std::size_t kMaxHooks = 32;       // of a ring
inline constexpr std::uint64_t kMinHookDelay = 2;  // in seconds; also the default
inline constexpr std::uint64_t kMaxHookDelay = 3600;
inline constexpr std::uint64_t kDefaultHookParallel = 4;
inline constexpr std::uint64_t kMaxHookParallel = 64;
// Of one response, and of all responses to one second together.
inline constexpr std::size_t kMaxHookResultBytes = std::size_t{8} << 20;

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
  // The calls that each node makes at a time, if the hook runs on all nodes. 0: it runs on one.
  std::uint64_t parallel = 0;
  friend bool operator==(const Hook&, const Hook&) = default;

  bool all_nodes() const { return parallel != 0; }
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

// Why a second is delivered, as its requests tell the program.
enum class HookMark : std::uint8_t { kNew, kLate, kReplay };
// What a second lacks.
struct HookLack {
  std::uint64_t lost = 0;                 // chunks
  std::vector<std::string> without = {};  // writers
  friend bool operator==(const HookLack&, const HookLack&) = default;
};
// The query parameters of a request for a second: "epoch=1&late=1". It names at most
// kMaxNamesInQuery writers. `edges`: of the hook's bucket.
inline constexpr std::size_t kMaxNamesInQuery = 50;
std::string HookQuery(std::uint64_t epoch, HookMark mark, const HookLack& lack,
                      const BucketEdges& edges);

// Whether `hook` stores results from which, through any of `hooks`, no events return to its own
// bucket. Only then may it seal them: it would otherwise wait for itself.
bool MaySealResults(const Hook& hook, const std::vector<Hook>& hooks);

// The outcome of a request to a hook's program.
struct HookAnswer {
  enum class Kind : std::uint8_t {
    kDone,     // 2xx
    kRefused,  // it rejects the second, disconnects, or returns lines that are not events
    kFailed,   // the request times out, or the program reports a temporary error
    kAway,     // the program is unreachable
  } kind = Kind::kDone;
  std::string trouble = {};  // the error, unless kDone
  Bytes body = {};           // of kDone: the events to store, if the hook stores any

  bool is_done() const { return kind == Kind::kDone; }
};

// INVALID_ARGUMENT: an invalid name, URL, delay, or `parallel`. AllowedHosts checks the host.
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
