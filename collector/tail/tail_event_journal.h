#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "collector/tail/tail_event_trace.h"

// Converts entries of systemd's journal to events. Pure.
namespace carillon {

// A field value longer than kMaxJournalValueBytes is truncated. Once an entry has reached
// kMaxJournalEntryBytes, its further fields are dropped, except the cursor, time, message, and
// stream id.
inline constexpr std::size_t kMaxJournalValueBytes = 64 << 10;
inline constexpr std::size_t kMaxJournalEntryBytes = 256 << 10;

struct JournalEntry {
  std::string cursor;
  std::optional<std::int64_t> time_us;  // when journald received it
  std::string message;
  // If the entry is a line of a service's standard output or error: the id of that output's
  // connection to journald. For a container's line: the id of the container, and the priority.
  // Empty for other entries.
  std::string stream;
  std::map<std::string, std::string, std::less<>> fields;  // repeated values are joined by newlines
  std::size_t bytes = 0;
  bool cut = false;
};

// Reads what `journalctl --output=export` prints: for each field either "NAME=text\n", or "NAME\n",
// a size of 8 bytes, the value, and "\n". An empty line ends an entry.
//
// Threads: one caller at a time.
class JournalParser {
 public:
  // Appends the entries that `bytes` complete. The output may be split anywhere.
  void Feed(std::string_view bytes, std::deque<JournalEntry>* entries);

 private:
  enum class State : std::uint8_t { kName, kText, kSize, kBinary };
  void TakeName(std::string_view* bytes, std::deque<JournalEntry>* entries);
  void AppendValue(std::string_view piece);
  void EndField();

  State state_ = State::kName;
  std::string name_;
  std::string value_;       // in State::kSize, the bytes of the size
  std::uint64_t left_ = 0;  // of a binary value
  JournalEntry entry_;
};

// Converts `entry` to a line at `position` for JoinTraces, which joins stack traces. Only entries
// from a service's standard output or error can be joined.
StreamLine LineOfEntry(const JournalEntry& entry, std::uint64_t position);

// Replaces `json` with the event of `joined`, whose first entry is `entry`. It has `message`,
// `host`, `program`, `pid`, `severity`, and `_unit`, and the other fields under the journal's
// names. `host` stands in for an entry without one.
void WriteJournalEvent(const JournalEntry& entry, const StreamLine& joined, std::string_view host,
                       std::string* json);
// The same for a message that is a JSON object: the event has its members, and `_host`, `_program`,
// `_unit`, and `_container`. False, and `json` is unchanged: the message is no such object.
bool WriteJournalJson(const JournalEntry& entry, const StreamLine& joined, std::string_view host,
                      std::string* json);

}  // namespace carillon
