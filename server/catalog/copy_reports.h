#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "carillon/v1/catalog.pb.h"
#include "feed/bucket_store.h"

namespace carillon {

inline constexpr char kReplicationKind[] = "replication";
inline constexpr char kBackupKind[] = "backup";

// The status reports that replications and backups send, stored in kCopyStatusBucket
// (docs/FORMATS.md). Each report is a chunk under the second in which it was stored, and the newest
// report of a name counts. Old reports expire and are not deleted, so no removals accumulate.
// Errors are those of the BucketStore. Threads: any, at once.
class CopyReports {
 public:
  static constexpr std::size_t kMaxCopies = 256;

  // `store` outlives it.
  explicit CopyReports(BucketStore* store) : store_(store) {}

  // Returns the newest report of each replication and backup, by name, with `lag_seconds` and
  // `state` as of now. Cost: nothing without the bucket; otherwise a list of the last minutes, and
  // a read of each new report. The first call lists all reports.
  StatusOr<std::vector<v1::Copy>> Read();
  // The reports that the last Read returned. Does not wait.
  std::vector<v1::Copy> Known() const;
  // The reports from the last Read, but only of the replications and backups for which this node is
  // responsible. The ring assigns each of them to one node, by its name. Does not wait.
  std::vector<v1::Copy> Owned() const;

  // Stores a report. One with a name and no kind removes that replication or backup. Requires:
  // kCopyStatusBucket exists, and Read was called before.
  Status Store(const v1::Copy& copy);
  // Stores each report of Owned() again once it is a day old. Otherwise the last report of a
  // replication or backup that has stopped reporting would expire, and its silence go unnoticed.
  Status Renew();

 private:
  struct Report {
    ChunkKey key;
    v1::Copy copy;
  };
  Status ReadNewest(const ChunkInfo& chunk);

  BucketStore* const store_;
  mutable std::mutex mutex_;  // guards what follows
  std::map<std::string, Report> reports_;
  std::uint64_t listed_at_ = 0;
};

}  // namespace carillon
