#pragma once

#include <cstdint>
#include <functional>
#include <future>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "base/process/mailbox_thread.h"
#include "base/status.h"
#include "base/time/clock.h"
#include "collector/archive/archive_log.h"
#include "collector/archive/window_records.h"
#include "collector/archive/window_writer.h"
#include "feed/services/destination/destination.h"
#include "storage/file_system.h"

namespace carillon {

struct ArchiverOptions {
  std::string directory;                     // created if missing; not shared
  std::string host;                          // part of the archive files' names
  std::uint64_t window = 600;                // seconds per file
  Duration settle{0};                        // wait after a window's end for events in flight
  std::optional<std::uint64_t> spare_bytes;  // size limit of the log; see ArchiveLog::Open
  decltype(WindowWriterOptions::decode) decode;
  FileSystem* files = MachineFileSystem();
  const Clock* clock = &SystemClock();
};

struct ArchiverStats {
  std::uint64_t files = 0;  // written since Open
  std::uint64_t events = 0;
  std::uint64_t left_out = 0;  // chunks that are in no file
  std::uint64_t failures = 0;  // attempts that did not write all files
  Status trouble;              // the error of the last attempt
  Duration oldest{0};          // the age of the oldest chunk that is in no file yet
};

// Writes the events that a collector accepts to files at a destination, in the format of `carillon
// export`. Chunks wait in a separate log, so that a slow destination delays nothing else.
//
// Threads: any. It writes the files on a thread of its own.
class Archiver {
 public:
  // Resumes the work that an earlier process left. FAILED_PRECONDITION: another process has locked
  // the directory. Other errors: those of the disk.
  static StatusOr<std::unique_ptr<Archiver>> Open(ArchiverOptions options,
                                                  std::unique_ptr<Destination> destination);
  ~Archiver();  // abandons the current write, which the next Open resumes

  const std::string& place() const { return destination_->place(); }
  ArchiveLog* log() { return log_.get(); }
  ArchiverStats stats() const;

  // Writes all chunks that are not archived yet, even those of the time window that has not ended,
  // and stops the archiver. The caller must not add chunks meanwhile. DEADLINE_EXCEEDED: this took
  // longer than `grace`; the remaining chunks are archived after the next Open.
  Status Drain(Duration grace);

 private:
  explicit Archiver(ArchiverOptions options) : options_(std::move(options)) {}
  Status OpenFiles();
  void WarnOfBlankDirectory();
  void Loop();
  bool Write(bool is_draining);
  Status TryToWrite(bool is_draining);
  void Stop();

  const ArchiverOptions options_;
  std::unique_ptr<FileLock> lock_;
  std::unique_ptr<Destination> destination_;
  std::unique_ptr<ArchiveLog> log_;
  std::unique_ptr<WindowRecords> records_;
  std::unique_ptr<WindowWriter> writer_;
  bool has_checked_ = false;  // the destination was checked; only `thread_` uses this

  mutable std::mutex mutex_;  // guards what follows
  std::uint64_t failures_ = 0;
  Status trouble_;

  std::promise<void> drained_;
  std::future<void> is_drained_ = drained_.get_future();
  // The thread that writes the files. Any message in its mailbox asks it to write all waiting
  // chunks (Drain). Declared last, because it uses all members above.
  MailboxThread<> thread_;
};

}  // namespace carillon
