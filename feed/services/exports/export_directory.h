#pragma once

#include <string>
#include <vector>

#include "base/status.h"
#include "feed/services/destination/destination.h"

namespace carillon {

// The exported files in a directory, at any depth.
struct ExportDirectory {
  std::vector<std::string> files;  // paths of the files of events, by name and so by time
  // Paths that a manifest lists, but that are missing or have another size; and malformed
  // manifests.
  std::vector<std::string> missing;
};

// Hidden files, which are still being written, are left out. FAILED_PRECONDITION: a directory
// cannot be read.
StatusOr<ExportDirectory> ReadExportDirectory(const std::string& path);

inline bool IsDirectory(const Destination& destination) {
  return destination.place().starts_with('/');
}

// Whether the destination is a directory without a trace of an export or an archive, as when its
// disk is not mounted. A trace is the directory of a year, even an empty one, or a file whose name
// begins with '_'. False for S3, where a lifecycle rule may empty the right destination.
// Cost: lists the top directory.
StatusOr<bool> IsBlankDirectory(Destination* destination);

}  // namespace carillon
