#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "feed/documents.h"
#include "feed/jobs/dictionary_purge.h"
#include "feed/jobs/export_wait.h"
#include "feed/jobs/job.h"
#include "feed/jobs/job_host.h"
#include "feed/jobs/uncommitted_sweep.h"

namespace carillon {

// Stores a new job, so that it survives this node.
Status StoreNewJob(BucketStore* store, Job* job);

// Runs a job on one node. It splits each page of the bucket's chunk list into slices, and runs a
// Deletion for each. Every few seconds it saves the job's position as the next version of the job's
// record. If another node also runs the job, both write the same version, so one fails and stops.
//
// A deletion with a condition first has the host search the page, and skips the seconds without a
// match. If the search fails, it reads all chunks. It is done only when the cluster's other copies
// lack the events too: uncommitted chunks (UncommittedSweep), dictionaries (DictionaryPurge), the
// files of running exports (ExportWait), and what views and hooks have derived (JobHost).
//
// A job that removes a bucket repeats this until a pass finds no chunks, and then takes the bucket
// out of the cluster state. The bucket was closed for the removal, so an open bucket of that name
// is a new one, and the job never touches it.
//
// Threads: one caller at a time.
class JobRun {
 public:
  // `host` outlives it. `is_new`: no node has run the job before.
  JobRun(JobHost* host, Job job, bool is_new = false);

  // Works for about a second. True: the job is done or has failed, and is saved so.
  // CANCELLED: another node continues the job. After any other error, call it again.
  StatusOr<bool> Step();

  // The job's current state. The job counts as running until Step has returned true.
  const Job& job() const { return job_; }

 private:
  StatusOr<bool> IsNewest();
  Status Save(Job job);
  Status Checkpoint();
  bool KeepMatchingSeconds(SecondsAnswer* page);
  Status BeginDeletion();
  Status PlanSlices();
  Status RunSlices();
  StatusOr<bool> EndPass();
  StatusOr<bool> FinishDeletion();
  StatusOr<bool> Work();

  JobHost* const host_;
  BucketStore* const store_;
  Job job_;
  VersionedDocument document_;
  std::string saved_;  // the line of the newest version
  const Instant started_at_;
  Instant checked_at_;
  std::optional<Status> outcome_;
  std::vector<std::unique_ptr<Deletion>> slices_;  // of the page at the job's position; null: done
  Epoch page_end_;
  DeletedCounts settled_;      // without the slices that are not done
  bool is_last_pass_ = false;  // it began late enough, and has found nothing so far
  std::optional<UncommittedSweep> uncommitted_;  // nullopt: done
  std::optional<DictionaryPurge> dictionaries_;  // nullopt: done
  std::unique_ptr<DerivedPurge> alerts_;         // null: done
  ExportWait exports_;
  bool has_begun_ = false;
};

}  // namespace carillon
