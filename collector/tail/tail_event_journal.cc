#include "collector/tail/tail_event_journal.h"

#include <algorithm>
#include <utility>

#include <absl/strings/numbers.h>

#include "base/coding.h"
#include "base/ingest/event_fields.h"
#include "base/ingest/json_text.h"
#include "base/time/event_time.h"
#include "collector/tail/tail_event.h"

namespace carillon {
namespace {

constexpr std::size_t kMaxJournalNameBytes = 256;  // journald allows 64
// These get other names in the event, or say nothing to its reader.
constexpr std::string_view kRenamedJournalFields[] = {
    "_HOSTNAME", "SYSLOG_IDENTIFIER", "_PID",
    "PRIORITY",  "_SYSTEMD_UNIT",     "_SOURCE_MONOTONIC_TIMESTAMP"};

std::string_view JournalField(const JournalEntry& entry, std::string_view name,
                              std::string_view otherwise = {}) {
  const auto found = entry.fields.find(name);
  return found == entry.fields.end() ? otherwise : std::string_view(found->second);
}

// Docker and Podman give each line of a container's stdout the priority 6, and of its stderr 3.
// Empty: the entry is no such line.
std::string_view ContainerStreamOf(const JournalEntry& entry) {
  if (!entry.fields.contains("CONTAINER_ID")) return {};
  const std::string_view priority = JournalField(entry, "PRIORITY");
  if (priority == "3") return "stderr";
  return priority == "6" ? "stdout" : "";
}

// Makes a container's line look like a line that a service has printed.
void AdoptContainerLine(JournalEntry* entry) {
  const std::string_view stream = ContainerStreamOf(*entry);
  if (stream.empty()) return;
  entry->stream = std::string(JournalField(*entry, "CONTAINER_ID")).append(stream);
  if (entry->message.ends_with('\n')) entry->message.pop_back();
}

// Empty: unknown. journald gives each printed line the priority 6, so its text says more.
std::string_view SeverityOfEntry(const JournalEntry& entry) {
  const std::string_view priority = JournalField(entry, "PRIORITY");
  constexpr std::string_view kNames[] = {"emerg",   "alert",  "crit", "err",
                                         "warning", "notice", "info", "debug"};
  if (priority.size() != 1 || priority[0] < '0' || priority[0] > '7') return {};
  const bool is_default = priority == "6" || !ContainerStreamOf(entry).empty();
  return is_default && !entry.stream.empty() ? "" : kNames[priority[0] - '0'];
}

}  // namespace

void JournalParser::Feed(std::string_view bytes, std::deque<JournalEntry>* entries) {
  while (!bytes.empty()) {
    std::size_t size = 0;
    switch (state_) {
      case State::kName:
        TakeName(&bytes, entries);
        break;
      case State::kText:
        size = std::min(bytes.find('\n'), bytes.size());
        AppendValue(bytes.substr(0, size));
        if (size == bytes.size()) break;
        ++size;
        EndField();
        break;
      case State::kSize:
        size = std::min(sizeof(left_) - value_.size(), bytes.size());
        value_ += bytes.substr(0, size);
        if (value_.size() < sizeof(left_)) break;
        left_ = LoadFixed<std::uint64_t>(value_.data());
        value_.clear();
        state_ = State::kBinary;
        break;
      case State::kBinary:
        size = std::min<std::uint64_t>(left_, bytes.size());
        AppendValue(bytes.substr(0, size));
        left_ -= size;
        if (left_ == 0) state_ = State::kText;  // only the newline follows
        break;
    }
    bytes.remove_prefix(size);
  }
}

void JournalParser::TakeName(std::string_view* bytes, std::deque<JournalEntry>* entries) {
  const std::size_t size = std::min(bytes->find_first_of("=\n"), bytes->size());
  name_ += bytes->substr(0, std::min(size, kMaxJournalNameBytes - name_.size()));
  bytes->remove_prefix(size);
  if (bytes->empty()) return;
  const char separator = bytes->front();
  bytes->remove_prefix(1);
  if (separator == '=') {
    state_ = State::kText;
  } else if (name_.starts_with("-- ")) {  // a remark such as "-- No entries --"
    name_.clear();
  } else if (!name_.empty()) {
    state_ = State::kSize;
  } else if (JournalEntry entry = std::exchange(entry_, {}); !entry.cursor.empty()) {
    AdoptContainerLine(&entry);
    entries->push_back(std::move(entry));
  }
}

void JournalParser::AppendValue(std::string_view piece) {
  const std::size_t room = kMaxJournalValueBytes - value_.size();
  entry_.cut = entry_.cut || piece.size() > room;
  value_ += piece.substr(0, room);
}

void JournalParser::EndField() {
  const std::string name = std::exchange(name_, {});
  std::string value = std::exchange(value_, {});
  state_ = State::kName;
  const std::size_t bytes = name.size() + value.size();
  if (name.starts_with("__")) {
    if (name == "__REALTIME_TIMESTAMP")
      entry_.time_us = TimeOfNumber(value, TimeUnit::kMicroseconds);
    if (name == "__CURSOR") entry_.cursor = std::move(value);
  } else if (name == "_STREAM_ID") {
    entry_.stream = std::move(value);
  } else if (name == "MESSAGE" && entry_.message.empty()) {
    entry_.message = std::move(value);
  } else if (entry_.bytes >= kMaxJournalEntryBytes) {
    entry_.cut = true;
    return;
  } else if (const auto [field, is_new] = entry_.fields.try_emplace(name, value); !is_new) {
    field->second.append("\n").append(value);
  }
  entry_.bytes += bytes;
}

StreamLine LineOfEntry(const JournalEntry& entry, std::uint64_t position) {
  return {.text = entry.stream.empty() ? std::string_view() : std::string_view(entry.message),
          .stream = entry.stream,
          .time_us = entry.time_us,
          .first_end = position,
          .end = position,
          .cut = entry.cut,
          .is_alone = entry.stream.empty()};
}

void WriteJournalEvent(const JournalEntry& entry, const StreamLine& joined, std::string_view host,
                       std::string* json) {
  json->clear();
  JsonObjectWriter writer(json);
  const auto add = [&writer](std::string_view name, std::string_view text) {
    if (!text.empty()) writer.AddText(name, text);
  };
  writer.AddText("message", entry.stream.empty() ? std::string_view(entry.message) : joined.text);
  add("host", JournalField(entry, "_HOSTNAME", host));
  add("program", JournalField(entry, "SYSLOG_IDENTIFIER", JournalField(entry, "_COMM")));
  if (int pid = 0; absl::SimpleAtoi(std::string(JournalField(entry, "_PID")), &pid)) {
    writer.AddInteger("pid", pid);
  }
  add("severity", SeverityOfEntry(entry));
  add("_unit", JournalField(entry, "_SYSTEMD_UNIT"));
  add("stream", ContainerStreamOf(entry));
  add(kOriginContainer, JournalField(entry, "CONTAINER_NAME"));
  for (const auto& [name, value] : entry.fields) {
    if (std::ranges::count(kRenamedJournalFields, name) == 0) writer.AddText(name, value);
  }
  if (joined.cut) writer.Add("cut", "true");
  writer.End();
}

bool WriteJournalJson(const JournalEntry& entry, const StreamLine& joined, std::string_view host,
                      std::string* json) {
  const std::string_view text =
      entry.stream.empty() ? std::string_view(entry.message) : joined.text;
  JsonDocument document;
  if (!text.starts_with('{') || !document.Parse(text).ok()) return false;
  const JsonValue event = document.root();
  if (event.height() > kMaxEventDepth) return false;
  json->clear();
  JsonObjectWriter writer(json);
  writer.AddMembersOf(event);
  const auto add = [&](std::string_view name, std::string_view value) {
    if (!value.empty()) AddOrigin(event, name, value, &writer);
  };
  add(kOriginHost, JournalField(entry, "_HOSTNAME", host));
  add("_program", JournalField(entry, "SYSLOG_IDENTIFIER", JournalField(entry, "_COMM")));
  add("_unit", JournalField(entry, "_SYSTEMD_UNIT"));
  add(kOriginStream, ContainerStreamOf(entry));
  add(kOriginContainer, JournalField(entry, "CONTAINER_NAME"));
  if (!event["severity"].exists() && !SeverityOfEntry(entry).empty()) {
    writer.AddText("severity", SeverityOfEntry(entry));
  }
  writer.End();
  return true;
}

}  // namespace carillon
