#pragma once

#include <string>
#include <vector>

#include "feed/services/backup/repository.h"
#include "feed/services/history/erasure.h"

namespace carillon {

struct BackupErasure {
  std::string bucket;  // also the removed buckets of this name
  EpochRange range;
  // Also compresses the deleted and expired chunks without dictionaries, which hold parts of
  // events. The cluster may list the other chunks, and a backup must have the same bytes for those.
  bool drops_dictionaries = false;
};

// One part for each hour. It covers the chunks that are saved only so that a deletion can be
// undone.
//
// A chunk keeps its key and its times. One new catalog gives it a value without the matches, or
// none, and from then on no reader sees them. A prune of the hour then removes the old values.
//
// `repository` outlives the parts. NOT_FOUND: the backup has no such bucket. INVALID_ARGUMENT: the
// bucket holds no events. Memory of a part: as Prune.
StatusOr<std::vector<ErasurePart>> PartsOfBackup(backup::Repository* repository,
                                                 const BackupErasure& erasure);

}  // namespace carillon
