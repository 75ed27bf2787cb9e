#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "feed/services/destination/destination.h"
#include "feed/services/exports/event_file.h"
#include "feed/services/exports/window_files.h"

namespace carillon {

struct FinishedFile {
  ExportedFile file;
  std::unique_ptr<FileContent> content;  // null: it has no events, and none were erased
};
// Completes the manifest entry `file` with the name, size, and SHA-256 of `bytes`, which will be
// stored as `path`. If an erasure has rewritten the file (`erased_from`), it keeps that mark and is
// stored even without events, so that no later version brings the erased events back.
FinishedFile FinishFile(ExportedFile file, const std::string& path, Bytes bytes);

// Ends `events`, stores them as `path`, and returns the file's manifest entry. A file without
// events is removed: all of its events were deleted. `damaged`: the number of chunks that the file
// lacks. Errors: as Destination::Put.
StatusOr<ExportedFile> StoreEvents(EventFile* events, const std::string& path,
                                   std::uint64_t damaged, bool late, Destination* destination,
                                   const Destination::IsWanted& is_wanted);

}  // namespace carillon
