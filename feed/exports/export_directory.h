#pragma once

#include <string>
#include <vector>

#include "base/status.h"

namespace carillon {

// What a directory of exported files holds, at any depth.
struct ExportDirectory {
  std::vector<std::string> files;  // paths of the files of events, by name and so by time
  // Paths that a manifest lists, but that are missing or have another size; and malformed
  // manifests.
  std::vector<std::string> missing;
};

// Hidden files, which are still being written, are left out. FAILED_PRECONDITION: a directory
// cannot be read.
StatusOr<ExportDirectory> ReadExportDirectory(const std::string& path);

}  // namespace carillon
