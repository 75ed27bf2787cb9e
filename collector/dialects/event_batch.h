#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ingest/json_document.h"
#include "base/ingest/native_event.h"
#include "base/status.h"

namespace carillon {

// How far the time of an event can be believed.
enum class TimeOrigin : std::uint8_t {
  kStated,     // by the client: if it is too old, the event is rejected, or becomes a dead letter
  kOfNewLine,  // of a line that was just appended to a file: if too old, the arrival time counts
  kGuessed,  // it may mean something else, as in a field `ts`: if too old, the arrival time counts
};

// An earlier time, before the year 2000, is a duration, or comes from a clock that was never set.
inline constexpr std::int64_t kLeastClockTimeUs = std::int64_t{946'684'800} * 1'000'000;
// For a source that cannot learn of a rejection, such as a file or a device that sends syslog.
inline TimeOrigin OriginOfClockTime(std::optional<std::int64_t> time_us) {
  return time_us >= kLeastClockTimeUs ? TimeOrigin::kStated : TimeOrigin::kGuessed;
}

// One event as its client sent it, before any rule of its tenant. The views belong to whoever gave
// them.
struct EventFields {
  // Where the client says it belongs, in its dialect's words: "database.table", a tag, an index, a
  // source type. May be empty.
  std::string_view stream;
  // The client's own name for this very event, the same whenever it is sent again. Empty: none.
  std::string_view id;
  // What the id is unique within, where the client's protocol does not promise that no other event
  // of its tenant has it: two events with one id and another scope are two. Any text that is the
  // same when the event is sent again. Looked at by EventWriter, which puts it into the id.
  std::string_view id_scope;
  // When it happened, microseconds since 1970, if the client says. Any value.
  std::optional<std::int64_t> time_us;
  // One JSON object in one line: valid, no newline, no deeper than kMaxEventDepth.
  std::string_view json;
  // The same object, if a dialect has it parsed: whoever shapes the event need not parse it again.
  // Valid until its document is parsed anew, which a dialect does for its next request.
  JsonValue parsed;
  TimeOrigin time_origin = TimeOrigin::kStated;
};

// What is wrong with one event of a request whose others are taken.
struct EventRejection {
  // INVALID_ARGUMENT: malformed. OUT_OF_RANGE: too large. PERMISSION_DENIED: blocked by a rule.
  // FAILED_PRECONDITION: too old.
  StatusCode code = StatusCode::kInvalidArgument;
  std::string text;
};

// Of a request: its events with their names, and why others were rejected. What a client writes
// once (labels, a resource) is in each of its events.
inline constexpr std::size_t kMaxBatchBytes = std::size_t{64} << 20;
// What comes over TCP and out of files goes on in batches of at most so many.
inline constexpr std::size_t kMaxEventsInRequest = 10'000;

// The events of one request, in the client's order, each taken or rejected. Keeps all of their
// bytes in one piece of memory.
//
// Threads: one caller at a time. Cost of Add: a copy of its bytes.
class SentEvents {
 public:
  void Add(const EventFields& event);
  void AddRejected(EventRejection rejection);
  // Turns an event that was taken so far into a rejected one.
  void Reject(std::size_t place, EventRejection rejection);
  // Something that the client should know about events that were taken.
  void Warn(std::string warning) { warnings_.push_back(std::move(warning)); }
  void ClearWarnings() { warnings_.clear(); }
  // An event was taken whose id does not count (WarningOfUncheckedIds).
  void CountUncheckedId() { ++unchecked_ids_; }
  void Clear();

  std::size_t unchecked_ids() const { return unchecked_ids_; }
  std::size_t size() const { return events_.size(); }
  bool empty() const { return events_.empty(); }
  std::size_t rejected() const { return rejections_.size(); }
  const std::vector<std::string>& warnings() const { return warnings_; }
  // Of the taken ones' JSON.
  std::size_t json_bytes() const { return json_bytes_; }
  // The memory of all of it.
  std::size_t held_bytes() const {
    return text_.size() + events_.size() * sizeof(Event) + rejection_bytes_;
  }
  // Whether an event of so many bytes leaves it within kMaxBatchBytes.
  bool HasRoomFor(std::size_t bytes) const { return held_bytes() + bytes <= kMaxBatchBytes; }

  // What follows a rejected event is not taken: the client hears of that place, and sends the rest
  // again. Events that are blocked or too old end nothing.
  void EndAtRejection() { ends_at_rejection_ = true; }
  // Whether nothing behind `place` is taken.
  bool EndsAt(std::size_t place) const {
    return ends_at_rejection_ && rejection(place) != nullptr &&
           rejection(place)->code != StatusCode::kPermissionDenied &&
           rejection(place)->code != StatusCode::kFailedPrecondition;
  }

  // Requires: place < size(). Of a rejected event: all empty. Valid until the batch changes.
  EventFields event(std::size_t place) const;
  // nullptr: taken.
  const EventRejection* rejection(std::size_t place) const;

 private:
  struct Span {
    std::uint32_t at = 0;
    std::uint32_t size = 0;
  };
  struct Event {
    Span stream;
    Span id;
    Span json;
    std::optional<std::int64_t> time_us;
    JsonValue parsed;
    std::int32_t rejection = -1;  // index into rejections_
    TimeOrigin time_origin = TimeOrigin::kStated;
  };
  Span Keep(std::string_view text);
  std::string_view View(Span span) const { return {text_.data() + span.at, span.size}; }
  void KeepRejection(EventRejection rejection);

  std::string text_;
  std::vector<Event> events_;
  std::vector<EventRejection> rejections_;
  std::vector<std::string> warnings_;
  std::size_t json_bytes_ = 0;
  std::size_t rejection_bytes_ = 0;
  std::size_t unchecked_ids_ = 0;
  bool ends_at_rejection_ = false;
};

}  // namespace carillon
