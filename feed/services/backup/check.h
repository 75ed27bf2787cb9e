#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <span>
#include <vector>

#include "base/model/bucket_edges.h"
#include "feed/services/backup/repository.h"

// Verifies that a backup has the data that its catalogs name. Errors are those of the Repository.
// Damage is returned as a result, not as an error.
namespace carillon::backup {

// Is called with the compressed size of the chunks that a backup, check, prune, or restore reads,
// and with 0 between other steps. Returning an error ends the work.
using Progress = std::function<Status(std::uint64_t bytes)>;

struct CheckedLines {
  std::vector<Damage> damage;     // one entry for each file
  std::vector<const Line*> lost;  // their values cannot be read or decoded
};

// Checks that the backup can supply the chunks of the catalog entries `lines`: their pack files
// have the expected sizes, and their dictionaries exist. With `reads`, it also reads the chunks.
// Requires: each entry is of `catalog`, and has_value().
StatusOr<CheckedLines> CheckLines(Repository* repository, const Catalog& catalog,
                                  std::span<const Line* const> lines, bool reads,
                                  const Progress& progress);
std::vector<const Line*> LinesWithValues(const Catalog& catalog);

struct Verified {
  std::vector<SavedBucket> buckets;
  std::uint64_t hours = 0;
  std::uint64_t packs = 0;
  std::uint64_t chunks = 0;  // with a value, also if they are removed
  std::uint64_t events = 0;
  std::uint64_t value_bytes = 0;
  std::vector<Damage> damage;
};

// Checks every state file (a snapshot of buckets and accounts), and every catalog and pack file
// of `only_bucket`, or of all buckets if that is empty. With `reads`, it also reads the chunks.
// Memory: the catalog entries of one hour.
StatusOr<Verified> Verify(Repository* repository, const std::string& only_bucket, bool reads,
                          const Progress& progress);

// Writes a file to the backup which records that a backup pass has now gone through all hours of
// the bucket. Does nothing if an earlier pass has written that file.
Status NoteWholePass(Repository* repository, const BucketLife& bucket);
// Returns a warning for the user if the first backup pass over the bucket (NoteWholePass) had not
// finished by `time`: a restore as of that time may lack the older hours. Otherwise empty.
StatusOr<std::string> DescribeUnfinishedPass(Repository* repository, const BucketLife& bucket,
                                             std::uint64_t time = kLatest);

// The result of checking a backup's state files, which are snapshots of buckets and accounts: the
// files that are damaged or missing, and the content of the newest intact one.
struct CheckedStates {
  std::map<FileId, Damage> damage;
  SavedState newest;  // empty if there is none
  // The ttls that the states show of a bucket. A change has the time of the first state with it.
  struct Ttls {
    std::vector<TtlChange> changes;
    std::set<FileId> witnesses;  // the states just before and after each change
  };
  std::map<BucketLife, Ttls> ttls;

  // The edges of the saved bucket in its cluster, as far as the states show them.
  BucketEdges EdgesOf(const BucketLife& bucket, std::uint64_t now) const;
};
StatusOr<CheckedStates> CheckStates(Repository* repository, const FileSet& files);
// The same, of all state files.
StatusOr<CheckedStates> CheckStates(Repository* repository);

}  // namespace carillon::backup
