#pragma once

#include <cstdint>
#include <string>

#include "base/status.h"
#include "storage/file_system.h"

// When the collector stops, it saves the last record number of its outbox (the spool's log of
// chunks to send) in the spool's file OUTBOX (docs/FORMATS.md, "Spool"). The next start can then
// detect a truncated or deleted outbox, which would otherwise look intact.
namespace carillon {

// Writes the file OUTBOX. `last_number` is the number of the outbox's last record.
Status SaveOutboxEnd(FileSystem* files, const std::string& directory, std::uint64_t last_number);

// Returns the saved number, and removes the file, which is outdated once the collector runs. 0: the
// file is missing or damaged.
StatusOr<std::uint64_t> TakeOutboxEnd(FileSystem* files, const std::string& directory);

}  // namespace carillon
