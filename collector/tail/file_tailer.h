#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include "base/process/log_pace.h"
#include "base/process/mailbox_thread.h"
#include "base/time/clock.h"
#include "collector/dialects/dialect.h"
#include "collector/tail/file_scan.h"
#include "collector/tail/packed_files.h"
#include "collector/tail/source_errors.h"
#include "collector/tail/tail_event.h"
#include "collector/tail/tail_event_container.h"
#include "collector/tail/tail_store.h"

namespace carillon {

// Files that are followed together.
struct TailOptions {
  std::string name;                // of its positions: another name begins anew
  std::vector<std::string> paths;  // absolute; as CheckPattern allows them
  std::string tenant;
  std::string stream;  // where the events belong: EventFields::stream
  LineFormat format = LineFormat::kLine;
  bool from_end = true;                   // of files that are there when it is first looked
  std::size_t max_line_bytes = 64 << 10;  // 1..kMaxTailLineBytes
  TailLogOptions log;                     // of LineFormat::kLog; its zone also of JSON
  JoinRule join;
  std::vector<std::string> excluded;  // as TailPattern::excluded
};
inline constexpr std::size_t kMaxTailLineBytes = std::size_t{1} << 20;

// Since the start. Threads: any.
struct TailCounts {
  std::atomic<std::uint64_t> files{0};  // open now
  std::atomic<std::uint64_t> lines{0};
  std::atomic<std::uint64_t> bytes{0};
  std::atomic<std::uint64_t> cut{0};         // lines that were too long
  std::atomic<std::uint64_t> no_json{0};     // should have been JSON, or have had a time
  std::atomic<std::uint64_t> refused{0};     // lines that cannot be kept, ever
  std::atomic<std::uint64_t> replaced{0};    // files that were truncated
  std::atomic<std::uint64_t> too_many{0};    // times that a file was not followed
  std::atomic<std::uint64_t> behind{0};      // bytes that are not read yet, now
  std::atomic<std::uint64_t> copies{0};      // files left out: their lines were read in others
  std::atomic<std::uint64_t> lost{0};        // files that may have had more, and were not found
  std::atomic<std::uint64_t> packed{0};      // packed files that could not be looked into
  std::atomic<std::uint64_t> over_quota{0};  // times that lines had to wait for a quota
};

// Keeps events of `tenant` and calls `done` once, from any thread: OK, RESOURCE_EXHAUSTED or
// UNAVAILABLE (later), INVALID_ARGUMENT (never). `events` outlives that call.
using KeepLines = std::function<void(const std::string& tenant, SentEvents* events,
                                     std::function<void(EdgeOutcome)> done)>;

// The one thread that reads files, as TailFiles decides, and has their lines kept. It looks for
// files every kPollEvery while there are few or one of them has changed, else every kLookEvery;
// less often if that takes more than a part in kLookShare of its time. It reads what the files had
// before the last look. A position moves on when what is before it is kept; when nothing can be
// kept it waits: the files are the buffer. An event that a stack trace may continue waits in its
// file, too.
//
// Threads: Start and Stop one caller; the rest any.
class FileTailer {
 public:
  static constexpr Duration kPollEvery = std::chrono::milliseconds(200);
  static constexpr Duration kLookEvery = std::chrono::seconds(1);
  static constexpr std::size_t kFewFiles = 100;
  static constexpr int kLookShare = 20;
  static constexpr std::size_t kReadBytes = 1 << 20;   // of a file at a time
  static constexpr std::size_t kBatchBytes = 1 << 20;  // of one tail, about
  // A last line without a line end is complete once its file has not changed for so long.
  static constexpr Duration kUnendedLineWait = std::chrono::minutes(1);
  static constexpr Duration kMostRetry = std::chrono::seconds(10);

  // `store` and `clock` outlive this.
  FileTailer(std::vector<TailOptions> tails, std::string host, TailStore* store, KeepLines keep,
             const Clock* clock = &SystemClock());
  ~FileTailer();  // Stop

  void Start();
  // Waits for what is being kept, keeps the events that wait, and saves the positions.
  void Stop();
  // One turn of the thread, for a caller that does not Start it. Returns the time until the next.
  Duration Poll();

  const TailCounts& counts() const { return counts_; }
  // Why paths could not be read at the last look, or the lines of a tail cannot be stored.
  std::vector<std::string> errors() const { return errors_.Get(); }

 private:
  // A size that a file had, and the checksum before it, which tells that content from a later one.
  struct End {
    std::uint64_t size = 0;
    std::uint32_t before = 0;
    friend bool operator==(const End&, const End&) = default;
  };
  // Complete lines that wait for the rest of their event.
  struct Held {
    End end;                 // of the last line
    Instant until;           // unless another line follows
    std::uint64_t from = 0;  // the offset of the first line
    std::string block;       // as block_ would be at that offset
  };
  // What follows the bytes that were read.
  enum class Sequel {
    kMore,     // more bytes of the file
    kUnknown,  // the writer may append more
    kNotSoon,  // likewise, but no event waits for them
    kNothing,  // a line without an end is complete, too
  };
  // How far the lines of a block have become events.
  struct Taken {
    std::uint64_t end = 0;
    bool in_cut_line = false;
    Duration wait{0};  // as JoinedLines::wait
  };
  struct Open {
    OpenFile file;
    OpenFile::Size checked;           // how it looked when it was last checked for a truncation
    End end;                          // at that check
    End limit;                        // before the last look: so far it may be read
    bool is_read = false;             // up to `limit`
    std::optional<LogJoiner> log;     // of LineFormat::kLog, once it is read
    std::optional<TimeReader> times;  // of JSON with a zone, once it is read
    ContainerJoiner pieces;
    std::optional<Held> held;
    Instant changed_at;
    bool is_quiet = false;        // it was read after kUnendedLineWait without a change
    std::uint64_t served = 0;     // the last round that stored its lines, or found none
    std::uint64_t old_bytes = 0;  // that it had when the agent first saw it, at the agent's start
    std::optional<Instant> read_to_end_at = {};
  };
  // Lines of one tail on their way.
  struct Batch {
    const TailOptions* tail = nullptr;
    SentEvents events;
    std::size_t bytes = 0;
    std::vector<TailAdvance> advances;
    EdgeOutcome outcome;
    std::uint64_t served = 0;  // of its first file
  };

  void Loop();
  bool IsLookDue(Instant now) const;
  bool Look(bool siblings);
  TailContents Contents();
  StatusOr<OpenFile> OpenSeen(const std::string& path, const FileIdentity& identity);
  bool CheckOpenFiles();
  bool ReadChecked(std::uint64_t number, std::size_t wanted);
  void TellNotes();
  void TellErrors(ScanNotes notes);
  bool Save();
  bool Round();
  bool ReadAll(std::vector<Batch>* batches);
  bool ReadOne(std::uint64_t number, Batch* batch);
  bool TakeLines(std::uint64_t number, std::string_view fresh, Sequel sequel, Batch* batch);
  void Hold(std::uint64_t number, const Taken& taken, std::uint64_t end);
  void Release(std::uint64_t number);
  bool Flushes(Sequel sequel, const TailOptions& tail) const;
  Taken AddEvents(std::uint64_t number, const CutResult& cut, Sequel sequel, Batch* batch);
  Taken AddContainerLines(std::uint64_t number, const CutResult& cut, Sequel sequel, Batch* batch);
  Taken AddLines(std::uint64_t number, const std::vector<StreamLine>& lines, bool flush,
                 Batch* batch);
  Taken AddLog(std::uint64_t number, const std::vector<FileLine>& lines, bool flush, Batch* batch);
  LineOrigin OriginOf(std::uint64_t number, const TailOptions& tail) const;
  void NoteZoneError(const TailOptions& tail);
  std::string IdOf(std::uint64_t number, std::uint64_t end, bool rest_is_left_out) const;
  void Send(std::vector<Batch>* batches);
  void Finish(Batch* batch);
  std::size_t LinesAtOnce(const TailOptions& tail) const;

  const std::vector<TailOptions> tails_;
  const std::string host_;
  TailStore* const store_;
  const KeepLines keep_;
  const Clock* const clock_;
  TailCounts counts_;
  SourceErrors errors_;

  // The thread's own.
  TailFiles files_;
  PackedFiles packed_;
  std::vector<TailPattern> patterns_;
  ScanNotes scanned_;                           // at the last look
  std::map<std::string, std::string> refused_;  // by tail: why its tenant takes no lines
  std::map<std::string, std::pair<std::int64_t, Instant>>
      zone_errors_;  // by tail: seconds, and when
  bool has_looked_ = false;
  std::map<std::uint64_t, Open> open_;
  std::map<std::string, std::size_t> careful_;     // by tail: lines to be kept one by one
  std::map<std::string, LogPace> retry_warnings_;  // by tail
  LineReader reader_;
  std::string block_;
  std::uint64_t round_ = 0;
  Duration retry_{0};  // before anything is read again
  Instant looked_;
  Instant look_at_;  // at the earliest
  Instant siblings_at_;
  Instant save_at_;

  std::mutex mutex_;  // guards what follows
  std::condition_variable kept_;
  std::size_t under_way_ = 0;
  MailboxThread<> thread_;  // last: it uses all of the above
};

}  // namespace carillon
