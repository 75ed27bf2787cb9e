#pragma once

#include <cstdint>
#include <vector>

#include "feed/services/backup/check.h"
#include "feed/services/backup/prune_plan.h"
#include "feed/services/backup/repository.h"

namespace carillon::backup {

struct PruneOptions {
  PruneRules rules;
  std::string only_bucket = {};  // empty: all, and the states
  // Whether the prune reads all chunks, and drops the damaged or missing ones from the backup.
  // Otherwise it leaves an hour with damage unchanged.
  bool drops_damage = false;
  bool closes_gaps = false;  // the admin accepts them (gaps.h)
  bool is_dry_run = false;   // changes nothing, and counts the packs that it would move as removed
  Progress progress = [](std::uint64_t) { return OkStatus(); };
};

struct Pruned {
  std::uint64_t expired_hours = 0;
  std::uint64_t rewritten_hours = 0;
  DroppedValues dropped;
  std::uint64_t removed_files = 0;
  std::uint64_t removed_bytes = 0;  // of packs
  std::uint64_t written_bytes = 0;  // likewise
  std::vector<Damage> damage;       // that it has met
  bool keeps_versions = false;      // the destination still has the removed files
  Status refusal;                   // the destination allows no removal, so the prune ended there
};

// Removes expired and deleted data from a backup; no other code removes any. It may run while
// backups and other prunes do, and may be killed at any moment: an hour's new catalog file is
// durable before an old file is removed.
// Cost: reads every catalog file. Memory: the catalog entries of one hour, and two pack files.
StatusOr<Pruned> Prune(Repository* repository, const PruneOptions& options);
// Prunes one hour that has not expired. If the destination refuses to remove files, returns that as
// an error.
StatusOr<Pruned> PruneOneHour(Repository* repository, const BucketHour& hour,
                              const PruneRules& rules);
// Removes all files of an hour. Errors: as PruneOneHour.
Status RemoveOneHour(Repository* repository, const BucketHour& hour);

}  // namespace carillon::backup
