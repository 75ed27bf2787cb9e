#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "feed/services/backup/check.h"
#include "feed/services/backup/packs.h"
#include "tools/carillon/session.h"

namespace carillon {

struct BackupPassResult {
  std::uint64_t chunks = 0;
  std::uint64_t events = 0;
  std::uint64_t value_bytes = 0;
  std::uint64_t removals = 0;
  std::uint64_t compared_hours = 0;
  bool has_saved_state = false;

  std::uint64_t incomplete_hours = 0;  // a chunk of each was left out
  Status last_left_out;
  std::vector<ChunkKey> conflicts;  // the backup has these keys with other bytes
  std::vector<backup::Damage> damage;
  // The first error. The pass has gone on with the other buckets, if that could help.
  Status failure;
};

// Saves a cluster, one pass after another. Between passes it remembers which hours are done.
// Threads: one caller at a time. Memory: two packs, and the lines of one hour of each bucket.
class BackupPasses {
 public:
  struct Options {
    std::optional<std::string> only_bucket = {};  // of events
    bool saves_accounts = true;
    backup::Progress progress = {};
  };

  // Both pointers outlive it.
  BackupPasses(Session* session, backup::Repository* repository, Options options);
  ~BackupPasses();

  // Checks the cluster and the rights, and only then makes the destination a backup of it.
  // Errors: as Repository::Claim.
  Status Begin();
  // Requires: Begin was OK.
  BackupPassResult RunPass();

 private:
  struct BucketCopy;

  Status ReadCluster();
  Status CheckDestination();
  Status SaveState(BackupPassResult* result);
  Status SaveBucket(const backup::SavedBucket& bucket, BackupPassResult* result);

  Session* const session_;
  backup::Repository* const repository_;
  const Options options_;
  backup::PackWriter packs_;
  std::optional<backup::SeenState> seen_;
  std::optional<backup::ClusterVersion> saved_version_;  // `state_` is right for it
  Instant check_state_at_;
  backup::SavedState state_;
  std::map<backup::BucketLife, std::unique_ptr<BucketCopy>> buckets_;
};

}  // namespace carillon
