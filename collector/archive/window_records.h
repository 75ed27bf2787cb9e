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

// A window of time whose files have a record.
struct ArchiveWindow {
  std::string bucket;
  std::uint64_t first = 0;   // second
  std::uint64_t length = 0;  // seconds
  // Of a window whose first record is forgotten or damaged: when this one was begun, so that its
  // files have names of their own. 0: it is the first.
  std::uint64_t part = 0;

  std::uint64_t limit() const { return first + length; }
  EpochRange range() const { return {.first = Epoch(first), .limit = Epoch(limit())}; }
  bool Overlaps(const ArchiveWindow& other) const {
    return bucket == other.bucket && first < other.limit() && other.first < limit();
  }
  friend auto operator<=>(const ArchiveWindow&, const ArchiveWindow&) = default;
};

// Which chunks are in which file, a small file for each window (docs/FORMATS.md, "Archive").
// Threads: one caller at a time. Errors: as FileSystem.
class WindowRecords {
 public:
  // `directory` exists.
  WindowRecords(FileSystem* files, std::string directory)
      : files_(files), directory_(std::move(directory)) {}

  StatusOr<std::vector<ArchiveWindow>> List() const;
  // NOT_FOUND: there is none. DATA_LOSS: damaged.
  StatusOr<GroupWindow> Read(const ArchiveWindow& window) const;
  // Durable on return.
  Status Write(const ArchiveWindow& window, const GroupWindow& record);
  Status Remove(const ArchiveWindow& window);

 private:
  FileSystem* const files_;
  const std::string directory_;
};

}  // namespace carillon
