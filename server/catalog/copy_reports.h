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

// The reports of replications and backups in kCopyStatusBucket (docs/FORMATS.md). Each report is a
// chunk of its own second, and the newest one of a name counts. Old ones expire, so they leave no
// removals behind. Errors are those of the BucketStore. Threads: any, at once.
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
  // As Known, but only the copies for which this node is responsible. Does not wait.
  std::vector<v1::Copy> Owned() const;

  // Stores a report. One with a name and no kind removes that replication or backup. Requires:
  // kCopyStatusBucket exists, and Read was called before.
  Status Store(const v1::Copy& copy);
  // Stores the owned reports again that are a day old, so that a silent service is not forgotten.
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
