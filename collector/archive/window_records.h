#pragma once

#include <compare>
#include <cstdint>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/status.h"
#include "feed/groups/window.h"
#include "storage/file_system.h"

namespace carillon {

// A time window of one bucket. Its record lists the window's archive files and their chunks.
struct ArchiveWindow {
  std::string bucket;
  std::uint64_t first = 0;   // its first second
  std::uint64_t length = 0;  // seconds
  // Each time window has a record on disk that lists its archive files, and `part` distinguishes
  // several records of one window. It is 0 for the first. If that record was deleted or damaged, it
  // is the time when the new record was begun, so that new archive files get names that differ from
  // the earlier ones.
  std::uint64_t part = 0;

  std::uint64_t limit() const { return first + length; }
  EpochRange range() const { return {.first = Epoch(first), .limit = Epoch(limit())}; }
  bool Overlaps(const ArchiveWindow& other) const {
    return bucket == other.bucket && first < other.limit() && other.first < limit();
  }
  friend auto operator<=>(const ArchiveWindow&, const ArchiveWindow&) = default;
};

// Records which chunks are in which archive file, in a small file for each window (docs/FORMATS.md,
// "Archive"). Threads: one caller at a time. Errors: those of FileSystem.
class WindowRecords {
 public:
  // The records are stored as files in `directory`, which must exist.
  WindowRecords(FileSystem* files, std::string directory)
      : files_(files), directory_(std::move(directory)) {}

  StatusOr<std::vector<ArchiveWindow>> List() const;
  // Reads a window's record. NOT_FOUND: the window has no record. DATA_LOSS: the record is damaged.
  StatusOr<GroupWindow> Read(const ArchiveWindow& window) const;
  // Replaces a window's record, which is on the disk when the call returns.
  Status Write(const ArchiveWindow& window, const GroupWindow& record);
  Status Remove(const ArchiveWindow& window);

 private:
  FileSystem* const files_;
  const std::string directory_;
};

}  // namespace carillon
