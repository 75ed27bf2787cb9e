#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/model/bucket_edges.h"
#include "base/model/epoch_set.h"
#include "feed/services/backup/repository.h"

// The seconds of a bucket in which a backup may lack events. The backup stores them, because the
// cluster forgets them when they expire. Format: docs/FORMATS.md, "Backups".
namespace carillon::backup {

// Pure.
struct SavedGaps {
  // When a pass began that reached the bucket's end. 0: that is not recorded.
  Epoch passed_at = {};
  EpochSet missed = {};  // they expired, or were removed early, before a pass saved them
  EpochSet lost = {};    // a pass has met an open loss of the cluster there

  // Takes the `edges` that the cluster had before a pass. If that pass was complete, it ends the
  // gaps that the pass has filled, and those of closed losses.
  void Follow(const BucketEdges& edges, Epoch now, bool is_complete);
  // Whether `*this` should replace the `stored` gaps. `has_stored`: this process has passed the
  // bucket before. An idle service thus writes few files, and the next run from cron
  // still knows when this one was.
  bool Outdates(const SavedGaps& stored, std::uint64_t ttl_seconds, bool has_stored) const;
  // Returns `newest` with the changes that lead from `stored` to `*this`.
  SavedGaps RebasedOn(const SavedGaps& stored, SavedGaps newest) const;
  void Erase(const EpochRange& range);
  // A sentence for each gap in `range`.
  std::vector<std::string> Describe(const std::string& bucket, const EpochRange& range) const;

  friend bool operator==(const SavedGaps&, const SavedGaps&) = default;
};

struct FoundGaps {
  SavedGaps gaps;                   // of the newest intact file
  std::vector<FileId> files;        // all, the newest last
  std::map<FileId, Damage> damage;  // of the files after that one
};
std::string GapsName(const BucketLife& bucket, const FileId& id);

// Errors: those of the Repository. Cost: a list, and a small file.
StatusOr<FoundGaps> ReadGaps(Repository* repository, const BucketLife& bucket);
// Writes a file that replaces those of `found`.
Status WriteGaps(Repository* repository, const BucketLife& bucket, const FoundGaps& found,
                 const SavedGaps& gaps);

// How an admin accepts the gaps, in words.
inline constexpr char kAdviceOnGaps[] = "accept that with carillon backup prune --close-gaps";

}  // namespace carillon::backup
