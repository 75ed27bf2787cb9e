#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/status.h"
#include "base/time/clock.h"

namespace re2 {
class RE2;
}  // namespace re2

// Joins the lines of stack traces (base/ingest/stack_trace.h). Pure.
namespace carillon {

// How long a reader waits for the next line: after a line that reports an error, and in a trace.
inline constexpr Duration kErrorLineWait = std::chrono::seconds(3);
inline constexpr Duration kTraceWait = std::chrono::seconds(5);

// Which lines of a source form one event. By default, those of a stack trace do.
struct JoinRule {
  bool is_on = true;  // false: each line is an event
  // If set: a line that matches begins an event, and any other line continues one.
  std::shared_ptr<const re2::RE2> first_line = nullptr;

  // INVALID_ARGUMENT: `pattern` is no regular expression of RE2.
  static StatusOr<JoinRule> OfFirstLine(const std::string& pattern);
};

// Recognizes stack traces in the lines of one output stream. A trace joins the line before it if
// that line reports an error. A line with a JSON object joins a trace only where the trace quotes
// source code. Threads: one caller at a time.
class TraceMatcher {
 public:
  explicit TraceMatcher(JoinRule rule = {}) : rule_(std::move(rule)) {}

  // Whether `line` belongs to the event of the previous line. Keeps the view until the next call.
  bool Continues(std::string_view line);
  // How long to wait for a line that continues the last one; zero: none is expected.
  Duration Wait() const;
  // Whether the last lines are an exception or a panic whose frames have not begun.
  bool AwaitsFrames() const { return state_ == State::kException; }
  // Whether `line` may be part of an exception's multi-line message: it is not a recognized line of
  // a stack trace, and does not look like a new log record (JSON, or a time or level near its
  // start).
  static bool MayBeMessage(std::string_view line);

 private:
  enum class State : std::uint8_t {
    kClosed,     // no line yet, or a JSON object
    kText,       // an ordinary line
    kPython,     // the frames of a traceback; the exception follows
    kPythonEnd,  // that exception
    kChain,      // "During handling of ...", or Node's caret; an exception follows
    kException,  // "java.io.IOException: ...", "TypeError: ..."; the frames follow
    kFrames,     // "at ..."
    kLocation,   // Node's "/app/main.js:3"; the source line follows
    kSource,     // that source line; the caret follows
    kGo,         // functions, each with its location in the next line
    kRustPanic,  // "thread 'main' panicked at main.rs:2:5:"; the message follows
    kHeader,     // ASP.NET's "fail: Shop.Pay[0]"; the indented message follows
  };
  // The state after a line that continues the event; nullopt: the line begins another event.
  std::optional<State> Next(std::string_view line) const;
  std::optional<State> NextAfterText(std::string_view line) const;
  std::optional<State> NextAfterFrames(std::string_view line) const;
  static State First(std::string_view line);

  JoinRule rule_;
  State state_ = State::kClosed;
  std::string_view previous_;
  std::uint64_t ruby_exception_ = 0;  // the hash of the event's first line, if Ruby has written it
};

// A line, or the joined lines of an event. Its positions are offsets in a file, or any other
// numbers that grow with each line.
struct StreamLine {
  std::string_view text;
  std::string_view stream = {};  // only lines of the same stream join
  std::string_view time = {};    // as a container runtime wrote it
  std::optional<std::int64_t> time_us = std::nullopt;
  std::uint64_t first_end = 0;    // the position after its first piece
  std::uint64_t end = 0;          // the position after its last piece
  bool cut = false;               // the text is incomplete
  bool rest_is_left_out = false;  // FileLine::cut of its last piece
  bool is_alone = false;          // it joins no line; then no line of its stream does
};

struct JoinOptions {
  std::size_t max_bytes = 64 << 10;  // lines stop joining an event of this size
  bool flush = false;                // no event waits for further lines
  JoinRule rule = {};
};

struct JoinedLines {
  // The finished events, in the order of their first lines. They cover every input line up to the
  // largest `end` among them, so the caller can resume reading from that one position.
  std::vector<StreamLine> events;
  // Zero: all input lines are in `events`. Otherwise the remaining lines may be an unfinished stack
  // trace. The caller passes them to JoinTraces again: together with the next lines, or with
  // JoinOptions::flush if no line has arrived within this time.
  Duration wait{0};
  std::deque<std::string> texts;  // of the events with several lines
};

// Joins the lines of each stack trace into one event, including the lines between an exception
// and its first frame. `lines` must be ordered by `end`. The result points into their text.
JoinedLines JoinTraces(const std::vector<StreamLine>& lines, const JoinOptions& options);

}  // namespace carillon
