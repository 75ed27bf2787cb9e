#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/status.h"
#include "base/time/clock.h"
#include "collector/dialects/event_batch.h"

namespace carillon {

// A request of HTTP as a dialect sees it: whole, and with its body unpacked. The views belong to
// the connection, and hold until the request is answered.
class EdgeRequest {
 public:
  virtual ~EdgeRequest() = default;

  // The value of a header, whatever the case of its name; empty: not there.
  virtual std::string_view Header(std::string_view name) const = 0;
  // All of them, names and values as they came, in their order.
  virtual std::vector<std::pair<std::string_view, std::string_view>> Headers() const = 0;
  // What User-Agent says, {"browser":..,"browser_version":..,"os":..,"os_version":..}, each as far
  // as it is known. Empty: there is none, or nobody here reads it. Valid until the next call.
  virtual std::string_view ParsedUserAgent() const { return {}; }

  std::string_view method;  // "POST"
  std::string_view path;    // begins with one slash; else as it came, without '?' and what follows
  std::string_view query;   // as it came, without '?'
  // Without transfer and content encodings. kBodyPadding bytes behind it may be read (simdjson).
  std::string_view body;
  std::int64_t received_us = 0;  // since 1970
  std::uint64_t chance = 0;      // another for every request: for names made for clients
  // From Decode on: whether what KeyOf found is somebody's key.
  bool key_is_known = true;
};
inline constexpr std::size_t kBodyPadding = 64;

struct EdgeAnswer {
  int status = 200;
  std::string_view content_type;  // a literal; empty: no body
  std::vector<std::pair<std::string, std::string>> headers;
  std::string body;
};

// For Dialect::Patience: of clients that lose what is refused, and wait longer for an answer.
inline constexpr Duration kShortPatience = std::chrono::seconds(10);

// What became of a request. `status`:
//   OK                   what `events` has as taken is kept as the tenant wants it
//   UNAUTHENTICATED      no key, or one that nobody has
//   PERMISSION_DENIED    a key that may not do this (revoked, expired, origin)
//   INVALID_ARGUMENT     Decode's error, or the body could not be unpacked
//   RESOURCE_EXHAUSTED   over a quota: `retry_after` is set
//   UNAVAILABLE          the spool is full or the collector stops: `retry_after` is set
//   OUT_OF_RANGE         above a limit of size
//   UNIMPLEMENTED        a format or a coding that is not understood
//   DEADLINE_EXCEEDED    the request came too slowly, and is not whole
struct EdgeOutcome {
  Status status;
  Duration retry_after{0};
  bool day_is_used_up = false;         // with RESOURCE_EXHAUSTED: by a quota per day
  bool may_wait = false;               // nothing of it is kept, and there may be room later
  bool key_missing = false;            // with UNAUTHENTICATED: none was shown at all
  const SentEvents* events = nullptr;  // what Decode made; with a rejection for each one not taken
};

// One family of clients: a few paths, where they show their key, what their bodies look like, what
// they want to hear. Each is one small file and one object that lives for ever.
//
// Pure: no time, no chance, no I/O. Threads: any, at once.
class Dialect {
 public:
  virtual ~Dialect() = default;

  // "treasuredata". A literal, for metrics and logs.
  virtual std::string_view name() const = 0;
  // Whether the request is of this dialect. Looks at method, path, query, and headers only.
  virtual bool Matches(const EdgeRequest& request) const = 0;
  // Whose the request is, by its unpacked body: families may have paths in common. nullptr:
  // nobody's.
  virtual const Dialect* OfBody(const EdgeRequest& /*request*/) const { return this; }
  // Whether the body is framed as a message of gRPC (grpc_call.h). The edge then takes the frame
  // off, as it does a content encoding.
  virtual bool IsGrpc(const EdgeRequest& /*request*/) const { return false; }
  // False: it is answered whatever key it shows, and has no events. The outcome that Answer gets
  // says whether the collector takes events: OK or UNAVAILABLE.
  virtual bool NeedsKey(const EdgeRequest& /*request*/) const { return true; }
  // The key that the client shows, without what its dialect puts around it. Empty: none. The body
  // is there for those who show it inside.
  virtual std::string KeyOf(const EdgeRequest& request) const = 0;
  // How long the request may wait for room, if there is none now, before it is refused: for clients
  // that lose what is refused, or send it again at once.
  virtual Duration Patience(const EdgeRequest& /*request*/) const { return Duration(0); }
  // False: a client of it may repeat a whole batch after an error, so a batch of which anything is
  // kept gets a plain success (EventSource::hears_rejections).
  virtual bool TellsRejections(const EdgeRequest& /*request*/) const { return true; }
  // Appends the request's events in the client's order. What is wrong with one event rejects it;
  // an error means that the request as a whole cannot be read, and nothing of it is taken.
  // A request that carries no events (a client asking for its configuration) appends none.
  // INVALID_ARGUMENT: what is wrong, naming the field or the place. OUT_OF_RANGE: more than
  // kMaxBatchBytes. UNIMPLEMENTED: a format that this dialect does not read.
  virtual Status Decode(const EdgeRequest& request, SentEvents* events) const = 0;
  // What the client understands; also when the request was not read to its end, with a status that
  // is not OK and no body. The edge adds Retry-After, CORS, and the usual headers by itself.
  virtual EdgeAnswer Answer(const EdgeRequest& request, const EdgeOutcome& outcome) const = 0;
};

// All dialects, in the order in which they are asked. The objects live as long as the program.
const std::vector<const Dialect*>& AllDialects();
// The first that matches; nullptr: none does.
const Dialect* FindDialect(const EdgeRequest& request);

}  // namespace carillon
