#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "feed/jobs/deletion.h"

// A job, and how it is stored: as versions of one line of JSON in kJobsBucket, under the second of
// its creation (docs/FORMATS.md, "Jobs"). Errors are those of the BucketStore. Threads: any.
namespace carillon {

inline constexpr std::uint64_t kFinishedJobSeconds = std::uint64_t{7} * 86'400;  // the retention
inline constexpr std::uint64_t kMaxJobNow = 9'000'000'000;  // seconds that fit in a WallTime

struct Job {
  enum class Kind : std::uint8_t { kDeleteEvents, kRemoveBucket };
  enum class State : std::uint8_t { kRunning, kDone, kFailed };

  std::string name = {};  // MakeJobName
  Kind kind = Kind::kDeleteEvents;
  DeletionRequest request = {};  // of kRemoveBucket: the bucket, and every second
  // The creator's version of the cluster state. A node with an older state waits, because it does
  // not know the bucket as the creator did.
  std::uint64_t state_version = 0;
  State state = State::kRunning;
  Epoch position = {};  // the seconds before it are done
  DeletedCounts deleted = {};
  Status error = {};           // why it has failed, or why it makes no progress now
  std::string waits_for = {};  // without an error: for whom it waits, as in "export lake"
  std::uint64_t finished_at = 0;
  bool met_loss = false;  // MeetsLoss was true while it ran
  // The job's versions in kJobsBucket, the newest last. Empty: the job is only in one node's
  // memory.
  std::vector<ChunkKey> versions = {};

  bool is_finished() const { return state != State::kRunning; }
};
std::string_view ToString(Job::Kind kind);
std::string_view ToString(Job::State state);

// Whether `job` is a deletion that may miss events because they are lost. A refill then applies it
// to the events that return (refill.h).
bool MeetsLoss(const BucketStore& store, const Job& job);
// Whether `job` is a deletion that a refill must apply: one that has not failed. One that has
// failed for its old condition counts too, because it may have deleted some events before.
bool BindsRefills(const Job& job);

// Returns a job's name, such as "1798280000-5f3a9c0e11d2b7a4".
std::string MakeJobName(std::uint64_t now_seconds, std::uint64_t random);
// Returns the chunk key that all stored versions of the job `name` share, with the chunk number set
// to 0. The first live replica of this key runs the job. NOT_FOUND: `name` is not a valid job name.
StatusOr<ChunkKey> JobKeyOf(std::string_view name);

std::string EncodeJob(const Job& job);
// Parses a line that EncodeJob wrote. DATA_LOSS: the line is malformed, or has a kind or state of
// job that this release does not know.
StatusOr<Job> DecodeJob(std::string_view line);

// Whether kJobsBucket exists as a system bucket, and has the marker chunk that MarkJobsBucket
// stores. Cost: one list request.
StatusOr<bool> HasJobsBucket(BucketStore* store);
Status MarkJobsBucket(BucketStore* store);

// NOT_FOUND: no such job is stored, or only a version that has returned after its removal.
StatusOr<Job> ReadJob(BucketStore* store, std::string_view name);
// Returns all stored jobs, oldest first, except those that cannot be decoded. Cost: reads each job.
StatusOr<std::vector<Job>> ReadJobs(BucketStore* store);

// Finds the jobs that a node has to run. Threads: one caller at a time.
class JobScan {
 public:
  // `store` outlives it.
  explicit JobScan(BucketStore* store) : store_(store) {}

  // Returns the unfinished jobs that this node must run, because it is the first live replica of
  // their keys (JobKeyOf). Once an hour it also removes this node's jobs that finished over 7 days
  // ago, unless a refill may need them: their range has a loss, or a collector
  // `has_dead_letters`. A JobFloor covers them first.
  // Cost: nothing without kJobsBucket; otherwise a list of the last minutes, and a read of each job
  // that is new or unfinished.
  StatusOr<std::vector<Job>> Next(bool has_dead_letters = false);
  // Whether the last call of Next() found a job that is unfinished or unreadable, no matter which
  // node runs that job.
  bool has_unfinished() const { return has_unfinished_; }

 private:
  BucketStore* const store_;
  bool has_bucket_ = false;
  bool has_unfinished_ = false;
  std::optional<Instant> scanned_all_at_;
  Epoch first_;                  // no older job is unfinished
  std::set<ChunkKey> finished_;  // versions that need not be read again
};

}  // namespace carillon
