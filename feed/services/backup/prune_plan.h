#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "base/model/epoch_set.h"
#include "feed/services/backup/catalog.h"
#include "feed/services/backup/state.h"

// Decides which files and which chunks' data `carillon backup prune` removes from a backup. Pure.
namespace carillon::backup {

// The current time, and how long a prune keeps each kind of data in a backup; all in seconds.
struct PruneRules {
  std::uint64_t now = 0;
  std::uint64_t keep = 0;  // of events; 0: forever
  std::uint64_t keep_deleted = 7 * kDaySeconds;
  std::uint64_t keep_unfinished = kDaySeconds;  // of packs that no catalog names
};

// Whether a prune removes all backup files of this hour. It keeps them while the cluster may store
// the hour, also hidden, because a backup pass would save the hour again. `first_stored`: of the
// bucket in its cluster (BucketEdges::stored).
bool IsHourExpired(const SavedBucket& bucket, Epoch first_stored, std::uint64_t hour,
                   const PruneRules& rules);

// Returns those of the state files (snapshots of buckets and accounts) that no restore to a time
// within the last `rules.keep` seconds needs. The newest file is never among them.
std::vector<FileId> ExpiredStates(const std::set<FileId>& states, const PruneRules& rules);

struct DroppedValues {
  std::uint64_t deleted_chunks = 0;
  std::uint64_t deleted_events = 0;
  std::uint64_t lost_chunks = 0;  // they were not removed
  std::uint64_t lost_events = 0;
  bool has_changed = false;
};
// Drops from `catalog` the references to the bytes of chunks that were deleted `keep_deleted` ago
// or are in `lost` (unreadable), and then the dictionaries that no chunk needs. A lost chunk that
// was not deleted loses its whole entry, so that the next backup pass saves it again. So does
// a version of a follower's progress that was replaced `keep_deleted` ago. Requires: `lost` points
// into `catalog`.
DroppedValues DropValues(const PruneRules& rules, const std::vector<const Line*>& lost,
                         Catalog* catalog);

// Returns the indexes of the pack files with bytes that no catalog entry refers to. To free that
// space, a prune must copy their other chunks to new pack files.
std::set<std::uint32_t> PacksWithWaste(const Catalog& catalog);

// Whether a prune merges the catalog files of an hour into one even if it has nothing to remove
// from them: there are several, and the hour ended at least an hour ago.
bool IsWorthMerging(std::uint64_t hour, const std::set<FileId>& catalogs, const PruneRules& rules);

// Returns the pack files in `stored` that can be removed once `catalog` is the hour's only catalog
// file. A pack that `catalog` does not use is removed at once if it is in `named`, the packs of the
// replaced catalog files. Otherwise a running backup pass may have written it, so it stays until it
// is `keep_unfinished` old.
std::vector<FileId> UnneededPacks(const Catalog& catalog, const std::set<FileId>& named,
                                  const std::map<FileId, std::uint64_t>& stored,
                                  const PruneRules& rules);

}  // namespace carillon::backup
