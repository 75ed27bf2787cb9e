#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/status.h"
#include "storage/file_system.h"

namespace carillon {

// The file SEALS of a spool (docs/FORMATS.md, "Spool"): what the next process needs to continue the
// spool's writer.
struct SealsFile {
  std::uint64_t set_backs = 0;            // of the clock; each has given the writer another name
  std::vector<std::string> former = {};   // names for which the cluster may still wait
  std::vector<std::string> buckets = {};  // in which the writer announces itself
  // The collector's two clocks at one moment, in microseconds. From these, the next process knows
  // what time this process would have, and so whether the clock was set back in between.
  std::int64_t wall_us = 0;
  std::int64_t steady_us = 0;

  friend bool operator==(const SealsFile&, const SealsFile&) = default;
};

// Errors: as FileSystem. A missing or damaged file is an empty one.
StatusOr<SealsFile> ReadSealsFile(FileSystem* files, const std::string& directory);
Status WriteSealsFile(FileSystem* files, const std::string& directory, const SealsFile& file);

}  // namespace carillon
