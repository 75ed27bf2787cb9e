#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "base/process/log_pace.h"
#include "base/process/mailbox_thread.h"
#include "collector/tail/file_tailer.h"
#include "collector/tail/journal_store.h"
#include "collector/tail/source_errors.h"
#include "collector/tail/tail_event_journal.h"

namespace carillon {

struct JournalOptions {
  std::string tenant;
  std::string stream = "journal";  // EventFields::stream
  std::string directory;           // of the journal's files; empty: the journal of this host
  bool from_end = true;            // the first start skips the existing entries
  bool reads_json = false;         // a message that is a JSON object becomes the event
  JoinRule join;
};

// Follows systemd's journal on one thread, and stores its entries as events. It reads the output of
// `journalctl --follow`, and restarts that program at the stored cursor if it ends. While events
// cannot be stored it waits, with the journal as the buffer.
//
// Threads: Stop one caller; the rest any.
class JournalFollower {
 public:
  static constexpr std::size_t kBatchBytes = 1 << 20;  // read at a time; also the most that waits
  static constexpr Duration kMaxRestartWait = std::chrono::minutes(1);

  // Starts the thread. `store` outlives this.
  JournalFollower(JournalOptions options, std::string host, JournalStore* store, KeepLines keep);
  ~JournalFollower();  // Stop

  // Waits for the events that are being spooled, ends journalctl, and saves the position.
  void Stop();
  // The number of journal entries written to the spool since the start.
  std::uint64_t entries() const { return entries_; }
  // Why the journal, or a part of it, cannot be read now.
  std::vector<std::string> errors() const { return errors_.Get(); }

 private:
  void Loop();
  std::vector<std::string> Command() const;
  Status RunJournalctl();
  Status Follow(int input, int messages);
  void ReadMessages(int messages);
  // Writes journal entries to the spool as events, and removes them from `entries`. Unless `flush`
  // is set, entries stay if further lines of a stack trace may follow them. Returns how long to
  // wait for such a line.
  Duration KeepEntries(std::deque<JournalEntry>* entries, bool flush);
  EdgeOutcome KeepEvents(SentEvents* events, const std::string& last_id);

  const JournalOptions options_;
  const std::string host_;
  JournalStore* const store_;
  const KeepLines keep_;
  std::atomic<std::uint64_t> entries_{0};
  SourceErrors errors_;
  std::string message_;      // the last line that this run of journalctl has printed as an error
  bool is_partial_ = false;  // it has said that it may read only a part of the journal
  LogPace retry_warnings_{1, std::chrono::minutes(1)};
  MailboxThread<> thread_;  // last: it uses all of the above
};

}  // namespace carillon
