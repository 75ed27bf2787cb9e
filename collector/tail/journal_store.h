#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>

#include "base/status.h"
#include "storage/file_system.h"

namespace carillon {

inline constexpr char kJournalFileName[] = "JOURNAL";

// The position in systemd's journal up to which entries are stored.
struct JournalPosition {
  std::uint64_t salt = 0;      // a secret random part of this spool's event ids
  std::uint64_t since_us = 0;  // where reading begins while there is no cursor
  std::uint64_t entries = 0;   // stored so far; it orders the cursors
  std::string cursor;          // of the last stored entry
};

// Stores how far systemd's journal has been read, in the file JOURNAL of a spool (docs/FORMATS.md).
// The id of each spooled event contains the journal position after that event, so a restart can
// recover a newer position from the spool. Call Save before the first read of the journal, and
// before events are removed from the spool's intake log. Then each entry is kept exactly once.
//
// Threads: any, at once.
class JournalStore {
 public:
  // `directory` exists. Without the file, reading begins at `since_us`. DATA_LOSS: the file is
  // damaged. Others: as FileSystem.
  static StatusOr<std::unique_ptr<JournalStore>> Open(FileSystem* files, std::string directory,
                                                      std::uint64_t since_us);

  JournalPosition position() const;
  // The id of the event that ends with the entry of this number and cursor.
  std::string IdOf(std::uint64_t entries, std::string_view cursor) const;
  // Advances the position to the stored event with this id. Ignores ids from other sources, and
  // those of earlier entries.
  void Believe(std::string_view id);
  // Writes the position to the file, with an fdatasync, if it has changed. Errors: as ReplaceFile.
  Status Save();

 private:
  JournalStore(FileSystem* files, std::string directory, JournalPosition position);

  FileSystem* const files_;
  const std::string directory_;
  const std::string id_prefix_;
  std::mutex saving_;  // before mutex_; guards saved_
  Bytes saved_;
  mutable std::mutex mutex_;  // guards position_
  JournalPosition position_;
};

}  // namespace carillon
