#pragma once

#include <string>
#include <vector>

#include "feed/services/backup/repository.h"
#include "feed/services/history/erasure.h"

namespace carillon {

struct BackupErasure {
  std::string bucket;  // also the removed buckets of this name
  EpochRange range;
  // Compression dictionaries hold fragments of events. If this is set, the erasure also compresses
  // the backup's deleted and expired chunks again, without a dictionary. Other chunks without
  // matching events stay as they are: the cluster may still list them, and a backup must have the
  // same bytes as the cluster.
  bool drops_dictionaries = false;
  // Of the ErasureCondition, for the rows of alerts.
  std::string where = {};
  WallTime now = {};
};

// Divides an erasure from a backup into units of work (parts), one for each hour. They also cover
// the chunks that are saved only so that a deletion can be undone.
//
// The rows of the bucket's views and the results of its hooks cannot be judged by the condition.
// Further parts drop those that the cluster has removed, as it does for a deletion. The history of
// alerts also loses the rows that the condition selects (ErasedRows).
//
// A chunk with matching events keeps its key and its times. One new catalog file points it to new
// bytes without those events, or to none, and from then on no reader sees them. Pruning the hour
// (backup::Prune) then removes the old bytes.
//
// `repository` outlives the parts. NOT_FOUND: the backup has no such bucket. INVALID_ARGUMENT: the
// bucket holds no events. Memory of a part: the catalog entries of one hour, and two files of
// chunks (packs).
StatusOr<std::vector<ErasurePart>> PartsOfBackup(backup::Repository* repository,
                                                 const BackupErasure& erasure);

}  // namespace carillon
