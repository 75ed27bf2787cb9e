#pragma once

#include <cstdint>
#include <string>

#include "base/status.h"
#include "storage/file_system.h"

// The file that a collector leaves in its spool when it stops (docs/FORMATS.md, "Spool"). The next
// start reads and removes it, because it is outdated once the collector runs.
namespace carillon {

// Writes the file OUTBOX. `last_number` is the number of the last record of the outbox, the spool's
// log of chunks to send. With it, the next start detects a truncated or deleted outbox.
Status SaveOutboxEnd(FileSystem* files, const std::string& directory, std::uint64_t last_number);
// 0: the file is missing or damaged.
StatusOr<std::uint64_t> TakeOutboxEnd(FileSystem* files, const std::string& directory);

}  // namespace carillon
