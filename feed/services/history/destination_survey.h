#pragma once

#include <map>
#include <string>
#include <vector>

#include "feed/services/destination/destination.h"

namespace carillon {

// The files that an erasure finds in a destination, at any depth. Each listed file is in a backup,
// is of an export or an archive, or is named in `skipped` or `foreign`.
struct DestinationSurvey {
  // The backups in the destination, by their path prefixes, such as "" or "safe/cluster1/". True:
  // the backup has files with chunks (packs) of the bucket.
  std::map<std::string, bool> backups;
  std::vector<std::string> exported;  // the files of the bucket's events, from exports and archives
  // Directories that cannot be listed, and NDJSON or Parquet files whose names do not follow an
  // export's naming scheme. Each entry has the path and the reason.
  std::vector<std::string> skipped;
  std::vector<std::string> foreign;  // the files of other programs
};

// Errors: as Destination::List, of the top directory. Cost: lists all files.
StatusOr<DestinationSurvey> SurveyDestination(Destination* destination, const std::string& bucket);

}  // namespace carillon
