#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/model/chunk_key.h"
#include "base/status.h"
#include "collector/archive/archive_log.h"
#include "collector/archive/window_records.h"
#include "feed/services/destination/destination.h"
#include "feed/services/exports/window_files.h"

namespace carillon {

struct WindowWriterOptions {
  // These three objects must outlive the WindowWriter.
  ArchiveLog* log = nullptr;
  WindowRecords* records = nullptr;
  Destination* destination = nullptr;
  std::uint64_t window = 600;  // seconds
  std::string source;          // part of the file names; unique among all writers
  // Decompresses a chunk's `value` into its events, as NDJSON. After DATA_LOSS or NOT_FOUND the
  // events count as lost, and the archive file is written without them. After any other error the
  // file is tried again later.
  std::function<StatusOr<Bytes>(const std::string& bucket, const ChunkKey& key, ByteSpan value)>
      decode;
};

// Writes the chunks that wait in the ArchiveLog to archive files, one time window after another.
// Before it writes a file, it records on disk which chunks the file will hold; it records that the
// file is finished before it lets the log drop those chunks. After a crash it therefore writes the
// same files under the same names, and no event is in two files.
//
// Threads: one caller at a time; any thread may read the counters. Memory: one file, 32 MiB of
// chunks.
class WindowWriter {
 public:
  // How long the record of which chunks are in a time window's files is kept. It covers the time
  // for which late events can arrive.
  static constexpr std::uint64_t kRemembered = 9 * 24 * 3600;  // seconds

  explicit WindowWriter(WindowWriterOptions options) : options_(std::move(options)) {}

  // Writes all chunks of the windows that ended at or before `until`. With `also_open`, it also
  // writes the current window, whose later chunks then go into further files. After an error, the
  // next call resumes the work. UNAVAILABLE: the destination is not available. Other errors: those
  // of the destination or the disk.
  Status Write(Epoch until, bool also_open);

  std::uint64_t files() const { return files_; }
  std::uint64_t events() const { return events_; }

 private:
  struct Waiting {
    std::vector<std::uint64_t> numbers;  // of its records: a crash may leave two
    ChunkInfo info;
  };
  using Chunks = std::map<std::string, Waiting>;  // by key, so by time

  // Resumes interrupted work. Each time window in `known` has a record on disk that assigns chunks
  // to archive files. Takes the chunks of `bucket` that are already assigned out of `chunks`, and
  // writes those of their files that are not finished.
  Status WriteRange(const EpochRange& range, const std::vector<ArchiveWindow>& known, Epoch until,
                    bool also_open);
  Status GoOn(const std::string& bucket, const std::vector<ArchiveWindow>& known, Chunks* chunks);
  Status WriteNew(const ArchiveWindow& window, const Chunks& chunks, Epoch until);
  Status MakeFiles(const ArchiveWindow& window, GroupWindow* record, const Chunks& chunks);
  StatusOr<Bytes> EventsOf(const std::string& bucket, const std::string& key,
                           const Chunks& chunks) const;
  StatusOr<std::string> MakeFile(const ArchiveWindow& window, const GroupBatch& batch,
                                 const Chunks& chunks);
  Status MakeManifest(const ArchiveWindow& window, const GroupWindow& record);
  Status Forget(const std::vector<ArchiveWindow>& known, Epoch until);
  WindowFiles NamesOf(const ArchiveWindow& window) const;

  const WindowWriterOptions options_;
  std::atomic<std::uint64_t> files_{0};
  std::atomic<std::uint64_t> events_{0};
};

}  // namespace carillon
