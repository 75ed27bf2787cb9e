#pragma once

#include <string>
#include <vector>

#include "feed/services/backup/repository.h"
#include "feed/services/history/erasure.h"

namespace carillon {

struct BackupErasure {
  std::string bucket;  // also the removed buckets of this name
  EpochRange range;
  // Dictionaries hold fragments of events. If set, the erasure also compresses the deleted and
  // expired chunks again, without a dictionary. Other chunks without matches stay as they are: the
  // cluster may still list them, and a backup must have the same bytes as the cluster.
  bool drops_dictionaries = false;
};

// Divides an erasure from a backup into units of work (parts), one for each hour. They also cover
// the chunks that are saved only so that a deletion can be undone.
//
// A chunk with matching events keeps its key and its times. One new catalog file gives it a value
// without those events, or no value, and from then on no reader sees them. A prune of the hour then
// removes the old values.
//
// `repository` outlives the parts. NOT_FOUND: the backup has no such bucket. INVALID_ARGUMENT: the
// bucket holds no events. Memory of a part: as Prune.
StatusOr<std::vector<ErasurePart>> PartsOfBackup(backup::Repository* repository,
                                                 const BackupErasure& erasure);

}  // namespace carillon
